// Ends the sessions of 100 lock holders that are cut off from the cluster, over real sockets.
import { createClient } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster, type Cluster } from '../support/cluster.ts';
import { PATIENCE_MS } from '../support/until.ts';

const HOLDERS = 25;
const SESSION_TIMEOUT_MS = 5_000;

/**
 * What is lost. With `responses`, heartbeats still arrive, so only EndSession ends the sessions.
 */
type Cut = 'everything' | 'responses';

async function endHolders(cluster: Cluster, cut: Cut, killsLeader: boolean): Promise<void> {
  await using cleanup = new Cleanup();
  const follower = cluster.ids.find((id) => id !== cluster.leaderId)!;
  const proxy = cleanup.use(await TcpProxy.start(`127.0.0.1:${cluster.server(follower).address.port}`));
  const victim = cleanup.use(createClient({ endpoints: [proxy.address], discover: false, timeoutMs: PATIENCE_MS }));
  const operator = cluster.client({ timeoutMs: PATIENCE_MS });
  await using waiter = await operator.session({ timeoutMs: 120_000 });
  const holders = await Promise.all(
    Array.from({ length: HOLDERS }, async (_, number) => {
      const path = `/locks/${number}`;
      const session = await victim.session({ timeoutMs: SESSION_TIMEOUT_MS });
      const held = await new Lock(session, path).acquire();
      // Reading `remainingMs` expires the session if its deadline has passed before its timer ran.
      const isHeld = (): boolean => session.remainingMs > 0 && !held.signal.aborted;
      const overlap = new Lock(waiter, path).acquire().then((next) => isHeld() || next.token <= held.token);
      return { session, isHeld, overlap };
    }),
  );

  if (cut === 'responses') proxy.muted = true;
  else await proxy[Symbol.asyncDispose]();
  let heldWhileEnding = 0;
  const { leaderId } = cluster;
  let killed: Promise<void> | undefined;
  const inspector = new Inspector(operator);
  await Promise.all(
    holders.map(({ session, isHeld }) =>
      inspector.endSession(session.id, {
        onProgress: () => {
          if (isHeld()) heldWhileEnding++;
          if (killsLeader) killed ??= cluster.kill([leaderId]);
        },
      }),
    ),
  );

  expect(heldWhileEnding, 'holders that relied on their lock after the request').toBeGreaterThan(0);
  expect(await Promise.all(holders.map(({ overlap }) => overlap))).toEqual(holders.map(() => false));
  await killed;
}

test.each<[Cut, boolean]>([
  ['everything', false],
  ['responses', false],
  ['everything', true],
  ['responses', true],
])(
  `EndSession on ${HOLDERS} cut-off holders never gives a lock two holders (lost: %s, leader killed: %s)`,
  async (cut, killsLeader) => {
    await using cleanup = new Cleanup();
    await endHolders(await startCluster(cleanup, 3), cut, killsLeader);
  },
  120_000,
);
