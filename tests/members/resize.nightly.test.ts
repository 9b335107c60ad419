import { cp, readdir } from 'node:fs/promises';
import { openProcessCluster, startProcessCluster, type ProcessCluster } from '@zkl/cli/cluster';
import { createClient } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { temporaryFolder, zkl } from '../cli/run-zkl.ts';

const TIMEOUT_MS = 300_000;

/** Runs a command on a local cluster, which must succeed, and returns its output. */
async function run(folder: string, line: string): Promise<string> {
  const { code, stdout, stderr } = await zkl([...line.split(' '), '--data-dir', folder]);
  expect(code, `${line}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

async function votersAfter(cluster: ProcessCluster, size: number): Promise<number[]> {
  const { members } = (await cluster.resize(size)).memberList;
  expect(members.map(({ address }) => address)).toEqual(cluster.endpoints);
  return members.filter(({ role }) => role === 'voter').map(({ serverId }) => serverId);
}

test(
  "the CLI's commands work on a resized cluster with TLS, and `cluster destroy` leaves nothing",
  async () => {
    await using folder = await temporaryFolder();
    const { path } = folder;
    await run(path, 'cluster start --size 1 --tls');
    await run(path, 'create /kept x');
    expect(await run(path, 'cluster resize 4')).toContain('3 voters and 1 observer');
    expect(await run(path, 'cluster status')).toMatch(/observer[^]*3 of 3 voters are serving, quorum is 2/);
    await run(path, 'cluster kill-leader');
    expect(await run(path, 'members')).toContain('stops serving if one more voter fails');
    expect(await run(path, 'cluster restart')).toContain('caught up');
    expect(await run(path, 'cluster logs 4')).toContain('"serverId":4');
    expect(await run(path, 'cluster resize 2')).toContain('2 voters');
    await run(path, 'cluster stop');
    expect(await run(path, 'cluster start')).toContain('2 of 2 voters are serving');
    await run(path, 'get /kept --server 2');
    await run(path, 'cluster destroy');
    await expect(readdir(path)).rejects.toMatchObject({ code: 'ENOENT' });
  },
  TIMEOUT_MS,
);

test(
  'a resize continues from where another was interrupted',
  async () => {
    await using folder = await temporaryFolder();
    await using cluster = await startProcessCluster({ folder: folder.path, size: 1 });
    await using client = createClient({ endpoints: cluster.endpoints });
    /** Interrupts the resize once it has started the new servers. */
    const growHalfway = async (size: number): Promise<void> => {
      const abort = new AbortController();
      const onStep = (text: string): void => void (text.startsWith('adding') && abort.abort());
      await expect(cluster.resize(size, { signal: abort.signal, onStep })).rejects.toThrow();
      expect(cluster.members).toHaveLength(size);
    };

    // The new servers die before they have joined.
    await growHalfway(3);
    await cluster.stop({ ids: [2, 3], force: true });
    expect(await votersAfter(cluster, 1)).toEqual([1]);
    await growHalfway(3);
    await cluster.stop({ force: true });
    expect(await votersAfter(cluster, 3)).toEqual([1, 2, 3]);

    // A shrink is interrupted after the removal and then reversed. The next one is completed.
    await client.cluster.removeMembers([2, 3]);
    expect(await votersAfter(cluster, 3)).toEqual([1, 2, 3]);
    await client.cluster.removeMembers([2, 3]);
    await cluster.stop({ ids: [3] });
    expect(await votersAfter(cluster, 1)).toEqual([1]);
    expect((await readdir(folder.path)).sort()).toEqual([
      '.gitignore',
      'cluster.json',
      'peer.secret',
      'server-1',
      'server-1.log',
    ]);
  },
  TIMEOUT_MS,
);

test(
  'a copy of a resized cluster moves to new ports, and stays apart from the running original',
  async () => {
    await using folder = await temporaryFolder();
    await using copied = await temporaryFolder();
    await using original = await startProcessCluster({ folder: folder.path, size: 1 });
    await original.resize(3);
    await run(folder.path, 'create /whose before');
    await original.stop();
    await cp(folder.path, copied.path, { recursive: true });
    await run(folder.path, 'cluster start');
    await run(folder.path, 'set /whose original');

    await run(copied.path, 'cluster start');
    expect(await run(copied.path, 'get /whose')).toContain('before');
    await run(copied.path, 'set /whose copy');
    await using copy = await openProcessCluster(copied.path);
    expect(await votersAfter(copy, 3)).toEqual([1, 2, 3]);
    expect(await run(folder.path, 'get /whose')).toContain('original');
    expect(await votersAfter(original, 3)).toEqual([1, 2, 3]);
  },
  TIMEOUT_MS,
);
