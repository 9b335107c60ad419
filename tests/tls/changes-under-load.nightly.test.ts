import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient, type NodeClientOptions } from '@zkl/client-sdk';
import type { CreateServerOptions } from '@zkl/server';
import { afterAll, afterEach, describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { type Cluster, planCluster } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { handshake, newAuthority, outcomeOf, renew, trust } from './support.ts';

const [cleanup, atEnd] = [new Cleanup(), new Cleanup()];
afterEach(() => cleanup[Symbol.asyncDispose]());
afterAll(() => atEnd[Symbol.asyncDispose]());

const [ours, other] = [await newAuthority(atEnd), await newAuthority(atEnd)];
const good = await ours.server();
const required = { ...good, mode: 'required' } as const;
const optional = { ...good, mode: 'optional' } as const;

async function fileWith(text: string): Promise<string> {
  const file = join(await temporaryDirectory(cleanup), 'file');
  await writeFile(file, text);
  return file;
}

/**
 * Starts a client with a session that writes and reads continuously. None of its calls may fail.
 */
async function startLoad({ members }: Cluster, path: string, tls?: NodeClientOptions['tls']) {
  const client = createClient({ endpoints: Object.values(members), tls, timeoutMs: PATIENCE_MS });
  cleanup.add(() => client.close());
  const session = await client.session({ timeoutMs: PATIENCE_MS });
  await session.create(path, '', { mode: 'ephemeral' });
  const state = { writes: 0, isOver: false, outcome: 'served' };
  const loop = async (): Promise<void> => {
    for (; !state.isOver; state.writes += 1) await Promise.all([client.set(path, 'x'), session.get(path), delay(5)]);
  };
  const ended = outcomeOf(Promise.all([loop(), loop(), loop(), loop()])).then((outcome) => (state.outcome = outcome));
  return {
    client,
    async goesOn(): Promise<void> {
      const goal = state.writes + 12;
      await until('more writes', () => state.writes >= goal || state.outcome !== 'served');
      expect(state.outcome).toBe('served');
    },
    async end(): Promise<void> {
      state.isOver = true;
      expect(await ended).toBe('served');
      expect((await client.get(path)).stat).toMatchObject({ version: state.writes, ephemeralOwner: session.id });
      await client.close();
    },
  };
}

type Load = Awaited<ReturnType<typeof startLoad>>;

/** Restarts the three servers one at a time, and checks that the other two keep serving. */
async function roll(cluster: Cluster, load: Load, optionsOf: (id: number) => CreateServerOptions): Promise<void> {
  for (const id of [1, 2, 3]) {
    await cluster.servers.get(id)?.stop();
    await load.goesOn();
    await cluster.start(id, optionsOf(id));
    await cluster.untilUp();
    await load.goesOn();
  }
}

describe('TLS changes under load', () => {
  it('a cluster switches to TLS and a policy, and back, without a failed call', async () => {
    const cluster = await planCluster(cleanup, 3);
    await Promise.all([1, 2, 3].map((id) => cluster.start(id, {})));
    await cluster.untilUp();
    const clearText = () => cluster.running.flatMap((server) => server.status().tls.clearText.from);
    const clear = await startLoad(cluster, '/clear');
    await roll(cluster, clear, () => ({ tls: optional }));
    const secure = await startLoad(cluster, '/secure', await ours.client('zkl:billing'));
    expect(clearText()).toContain('127.0.0.1');
    await clear.end();
    await until('no client to speak clear text', () => clearText().length === 0);
    await roll(cluster, secure, () => ({ tls: required }));

    const policy =
      'callers: { billing: { certificate: "zkl:billing" } }\ngrants: [{ to: billing, path: /secure, allow: [read, write] }]\n';
    const policyFile = await fileWith(`enforce: false\n${policy}`);
    await roll(cluster, secure, () => ({ tls: required, auth: { policyFile } }));
    expect(cluster.log.messages('would_refuse')).toEqual([]);
    for (const enforce of [true, false]) {
      await writeFile(policyFile, `enforce: ${enforce}\n${policy}`);
      for (const server of cluster.running) await server.reload().then(() => secure.goesOn());
      expect(await outcomeOf(secure.client.create('/foreign'))).toMatch(enforce ? /^NO_AUTH/ : /^served/);
    }

    await roll(cluster, secure, () => ({ tls: required }));
    await roll(cluster, secure, () => ({ tls: optional }));
    const again = await startLoad(cluster, '/again');
    await secure.end();
    await roll(cluster, again, () => ({}));
    await again.end();
  });

  it('all certificates and their CA are replaced without a failed call', async () => {
    const cluster = await planCluster(cleanup, 3);
    const own = await Promise.all([1, 2, 3].map(() => ours.server()));
    const optionsOf = (id: number) =>
      ({ tls: { ...required, ...own[id - 1], clientCertificates: 'required' } }) as const;
    await Promise.all([1, 2, 3].map((id) => cluster.start(id, optionsOf(id))));
    await cluster.untilUp();
    const tls = await ours.client();
    const load = await startLoad(cluster, '/load', tls);
    const { port } = cluster.servers.get(1)!.address;
    const left = (await handshake(port, await ours.client())).resume();
    left.write('GET /metrics HTTP/1.1\r\nhost: localhost\r\n\r\n');
    const steps: ((files: typeof tls) => Promise<void>)[] = [
      (files) => trust(files, ours, other),
      async (files) => renew(files, await (files === tls ? other.client() : other.server())),
      (files) => trust(files, other),
    ];
    for (const step of steps) {
      expect(left.destroyed).toBe(false);
      for (const files of [tls, ...own]) {
        await step(files);
        await cluster.reload();
        await load.goesOn();
      }
    }
    await until('a client of the old authority to be sent away', () => left.destroyed);
    // Restart each server, so that new peer connections use the certificates that the other two
    // have reloaded.
    await roll(cluster, load, optionsOf);
    await load.end();
  });
});
