import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { newAuthority, outcomeOf } from '../tls/support.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, leaderOf, startAs, type ServerProgram } from './release-servers.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

const current = thisRelease(process.env['ZKL_SERVER_PROGRAM']!);
const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

/** Runs this release's `config check` with the options of server 1. */
function check({ members, sharedFlags }: ProcessCluster) {
  const list = Object.entries(members).map((member) => member.join('='));
  return endOf(zklServer(cleanup, 'config', 'check', '--server-id', '1', '--members', list.join(), ...sharedFlags));
}

/** Restarts each server as `program`, the leader last, while a session writes without a failure. */
async function roll(cluster: ProcessCluster, program: ServerProgram): Promise<void> {
  await using client = cluster.client(...cluster.ids);
  const session = await client.session({ timeoutMs: PATIENCE_MS });
  const path = `/${session.id}`;
  await session.create(path, '', { mode: 'ephemeral' });
  const load = { writes: 0, isOver: false };
  const write = async (): Promise<void> => {
    for (; !load.isOver; load.writes += 1) await Promise.all([client.set(path, 'x'), delay(5)]);
  };
  const outcome = outcomeOf(write());
  try {
    const leader = await leaderOf(cluster);
    for (const id of [...cluster.ids.filter((other) => other !== leader), leader]) {
      expect(await cluster.stop([id])).toEqual([0]);
      await startAs(cluster, id, program);
    }
  } finally {
    load.isOver = true;
  }
  expect(await outcome).toBe('served');
  expect((await client.get(path)).stat).toMatchObject({ version: load.writes, ephemeralOwner: session.id });
}

describe.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))('with tls.mode required', () => {
  let last: BuiltRelease;

  beforeAll(async () => {
    last = await BuiltRelease.build(PREVIOUS_RELEASE);
  });
  afterAll(() => last.remove());

  it('fit certificates pass `config check`, and an upgrade and its rollback use no clear text', async () => {
    const { certFile, keyFile, caFile } = await (await newAuthority(cleanup)).server();
    const cluster = await ProcessCluster.of(cleanup, 3);
    const files = ['--tls-cert-file', certFile, '--tls-key-file', keyFile, '--tls-ca-file', caFile];
    cluster.sharedFlags = ['--tls-mode', 'required', ...files];
    cluster.clientTls = { caFile };
    await Promise.all(cluster.ids.map((id) => startAs(cluster, id, last.server)));
    expect(await check(cluster)).toMatchObject({ code: 0, stderr: '' });
    await roll(cluster, current);
    await roll(cluster, last.server);
    expect(await hasEqualStates(cluster)).toBe(true);
    expect(cluster.output).not.toContain('peers_in_clear_text');
  });
});
