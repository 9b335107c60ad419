import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Client } from '@zkl/client-sdk';
import { Quorums } from '@zkl/consensus';
import { startTestCluster } from '@zkl/testing';
import { build, type Plugin } from 'esbuild';
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { plant } from '../../../tools/planted/plant.mjs';
import { PROGRAM_BUILD } from '@zkl/dev-tools/fresh-program';
import { startTrialCluster } from '../../robustness/faults/trial-cluster.ts';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';

const FAILURE = 'consensus assertion failed (a leader commits what a quorum has stored)';
const BUG_IS_ACTIVE = 'the planted bug is active';

/** Writes 1, 2, 3, ... until the server fails. Returns the last value that was acknowledged. */
async function writeUntilFailure(client: Client, hasEnded: () => Promise<unknown>): Promise<string> {
  const ended = hasEnded().then(() => false);
  for (let value = 1; value <= 10_000; value++) {
    const isWritten = client.set('/value', `${value}`).then(
      () => true,
      () => false,
    );
    if (!(await Promise.race([isWritten, ended]))) return `${value - 1}`;
  }
  throw new Error('the server did not fail');
}

describe('a server process that commits a write before it is durable', () => {
  let program: string;

  beforeAll(async () => {
    const cleanup = new Cleanup();
    program = join(await temporaryDirectory(cleanup), 'zkl-server.mjs');
    const plugin: Plugin = {
      name: 'bug-after-sigusr2',
      setup: (bundler) =>
        bundler.onLoad({ filter: /consensus.src.core.leader.leader\.ts$/ }, async ({ path }) => ({
          contents: `${plant(path, await readFile(path, 'utf8'))}
            process.on('SIGUSR2', () => {
              globalThis.plantedBugs = new Set(['leader-counts-undurable']);
              console.log('${BUG_IS_ACTIVE}');
            });`,
          loader: 'ts',
        })),
    };
    const entryPoints = ['packages/server/src/bin/zkl-server.ts'];
    await build({ ...PROGRAM_BUILD, entryPoints, outfile: program, plugins: [plugin] });
    return () => cleanup[Symbol.asyncDispose]();
  });

  it('exits with code 1, restarts without that write, and fails its test', async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 1);
    const server = cluster.startProgram(1, program);
    const client = cluster.client(1);
    await client.create('/value', '0');
    server.child.kill('SIGUSR2');
    // A write that arrives before the signal may reach the disk, although it is never acknowledged.
    await until('the bug to be active', () => server.stdout.includes(BUG_IS_ACTIVE));
    const acknowledged = await writeUntilFailure(client, () => server.ended);
    expect(await server.ended).toBe(1);
    expect(server.stderr).toContain(`zkl-server: INTERNAL: ${FAILURE}`);
    expect(server.stderr).toMatch(/server 1 \(voter, leading\).*bug in zkl.*safe to restart/);
    expect(await server.event('failed')).toMatchObject({ code: 'INTERNAL' });
    // The client would send its last write again.
    await client.close();

    await cluster.serve([1]);
    expect((await cluster.client(1).get('/value')).text()).toBe(acknowledged);
    await expect(cleanup[Symbol.asyncDispose]()).rejects.toThrow(FAILURE);
  });

  it('fails a trial with faults, although it was restarted', async () => {
    await using cleanup = new Cleanup();
    const servers = await startTrialCluster({ size: 1, serverProgram: program });
    const { cluster } = servers;
    cleanup.add(() => rm(cluster.folder, { recursive: true, force: true }));
    try {
      await using client = createClient({ endpoints: cluster.endpoints });
      await client.create('/value', '0');
      process.kill((await cluster.status())[0]!.pid!, 'SIGUSR2');
      const hasEnded = () => until('the server to end', () => cluster.end(1));
      await writeUntilFailure(client, hasEnded);
      await hasEnded();
      await cluster.spawn([1]);
      await cluster.serving();
    } finally {
      await expect(servers.end({ keep: false })).rejects.toThrow(FAILURE);
    }
  });
});

describe('a leader in this process that commits without a quorum', () => {
  afterEach(() => void vi.restoreAllMocks());

  function commitEverything(epoch: number): void {
    vi.spyOn(Quorums.prototype, 'reachedByQuorum').mockReturnValue({ epoch, counter: 0xffff_ffff });
  }

  it('resolves `failed` of an embedded server, and stores nothing of that turn', async () => {
    await using cleanup = new Cleanup();
    const options = { dataFolder: await temporaryDirectory(cleanup) };
    const { server, baseUrl } = await startServer(cleanup, options);
    const client = cleanup.use(createClient({ endpoints: [baseUrl] }));
    await client.create('/value', '0');
    commitEverything(server.status().epoch);
    expect(await writeUntilFailure(client, () => server.failed)).toBe('0');
    expect(await server.failed).toMatchObject({ code: 'INTERNAL', exitCode: 1 });
    expect((await server.failed).message).toContain(FAILURE);
    await server.stop();

    vi.restoreAllMocks();
    const restarted = await startServer(cleanup, options);
    expect((await cleanup.use(createClient({ endpoints: [restarted.baseUrl] })).get('/value')).text()).toBe('0');
  });

  it('fails a test cluster, although the other servers complete the write', async () => {
    const cluster = await startTestCluster();
    const failure = { code: 'SERVER_FAILED', message: expect.stringContaining(FAILURE) as string };
    try {
      const leader = await cluster.leader();
      commitEverything(leader.status!.epoch);
      void leader.server.failed.then(() => vi.restoreAllMocks());
      await cluster.client().create('/value', '0');
      expect(cluster.servers.filter(({ state }) => state === 'down')).toHaveLength(1);
      await expect(cluster.whenServing()).rejects.toMatchObject(failure);
    } finally {
      await expect(cluster.close()).rejects.toMatchObject(failure);
    }
  });
});
