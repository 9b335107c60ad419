import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { newAuthority, outcomeOf, type Files } from '../tls/support.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { hasEqualStates, leaderOf, startAs, type ServerProgram } from './release-servers.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

const current = thisRelease(process.env['ZKL_SERVER_PROGRAM']!);
const cleanup = new Cleanup();
afterEach(() => cleanup[Symbol.asyncDispose]());

function flagsOf({ certFile, keyFile }: Files, caFile?: string): string[] {
  const ca = caFile === undefined ? [] : ['--tls-ca-file', caFile];
  return ['--tls-mode', 'required', '--tls-cert-file', certFile, '--tls-key-file', keyFile, ...ca];
}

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

  async function startPrevious(flags: readonly string[], caFile: string): Promise<ProcessCluster> {
    const cluster = await ProcessCluster.of(cleanup, 3);
    cluster.sharedFlags = flags;
    cluster.clientTls = { caFile };
    await Promise.all(cluster.ids.map((id) => startAs(cluster, id, last.server)));
    return cluster;
  }

  it('fit certificates pass `config check`, and an upgrade and its rollback use no clear text', async () => {
    const files = await (await newAuthority(cleanup)).server();
    const cluster = await startPrevious(flagsOf(files, files.caFile), files.caFile);
    expect(await check(cluster)).toMatchObject({ code: 0, stderr: '' });
    await roll(cluster, current);
    await roll(cluster, last.server);
    expect(await hasEqualStates(cluster)).toBe(true);
    expect(cluster.output).not.toContain('peers_in_clear_text');
  });

  it('a certificate with a wrong name fails `config check` and the start, and the old server returns', async () => {
    const files = await (await newAuthority(cleanup)).server(['localhost']);
    const cluster = await ProcessCluster.of(cleanup, 3);
    cluster.sharedFlags = flagsOf(files, files.caFile);
    const start = (id: number) => cluster.startProgram(id, last.server.file).event('serving');
    await Promise.all(cluster.ids.map(start));
    const refusal = { code: 2, stderr: expect.stringContaining('and not 127.0.0.1') as string };
    expect(await check(cluster)).toMatchObject(refusal);
    await cluster.stop([1]);
    expect(await endOf(cluster.startProgram(1, current.file))).toMatchObject(refusal);
    await start(1);
  });

  it('a missing CA file fails `config check`, and the upgrade goes through tls.peers optional', async () => {
    const files = await (await newAuthority(cleanup)).server();
    const cluster = await startPrevious(flagsOf(files), files.caFile);
    expect(await check(cluster)).toMatchObject({ code: 2, stderr: expect.stringContaining('tls.caFile') as string });
    for (const flags of [['--tls-peers', 'optional'], []]) {
      cluster.sharedFlags = [...flagsOf(files, files.caFile), ...flags];
      await roll(cluster, current);
    }
    expect(await hasEqualStates(cluster)).toBe(true);
  });
});
