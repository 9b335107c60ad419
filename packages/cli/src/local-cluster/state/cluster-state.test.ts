import { cp, mkdir, mkdtemp, readFile, realpath, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { CLUSTER_FILE, type ClusterFile } from './cluster-file.ts';
import { ClusterState, runningMembers } from './cluster-state.ts';
import { newMembers } from '../members/cluster-member-args.ts';
import { identifySelf } from '../process/process-identity.ts';

let parent: string;
let original: string;
/** A cluster whose server 1 runs: this very process stands for it. */
let running: ClusterFile;
beforeEach(async () => {
  parent = await realpath(await mkdtemp(join(tmpdir(), 'zkl-state-')));
  original = join(parent, 'original');
  const [first, ...others] = newMembers('127.0.0.1', [7001, 7002, 7003]);
  running = {
    format: 1,
    clusterId: 'local-1',
    createdAt: '2026-01-02T03:04:05.678Z',
    configFile: null,
    members: [{ ...first!, process: await identifySelf() }, ...others],
  };
  await ClusterState.create(original, () => Promise.resolve(running));
});
afterEach(() => rm(parent, { recursive: true }));

const runningIn = async (folder: string): Promise<number[]> =>
  (await runningMembers((await ClusterState.open(folder)).file)).map(({ id }) => id);

describe('whose servers a folder commands', () => {
  test('the folder in which they were started, also by another way to it, and after it was moved', async () => {
    const link = join(parent, 'link');
    await symlink(original, link, 'junction');
    expect([await runningIn(original), await runningIn(link)]).toEqual([[1], [1]]);
    const moved = join(parent, 'moved');
    await rename(original, moved);
    expect(await runningIn(moved)).toEqual([1]);
  });

  test('a copy commands none, and says whose they are', async () => {
    const copy = join(parent, 'copy');
    await cp(original, copy, { recursive: true });
    expect(await runningIn(copy)).toEqual([]);
    const state = await ClusterState.open(copy);
    expect(state.origin).toEqual({ path: original, pids: [process.pid] });
    expect(() => state.requireOwn()).toThrow(expect.objectContaining({ code: 'CLUSTER_COPIED' }));
    expect(await runningIn(original)).toEqual([1]);
  });

  test('a copy that stands where the original stood before it was moved commands none', async () => {
    const moved = join(parent, 'moved');
    await rename(original, moved);
    await cp(moved, original, { recursive: true });
    expect([await runningIn(original), await runningIn(moved)]).toEqual([[], [1]]);
  });

  test("what is noted in a copy does not make the original's addresses its own", async () => {
    const copy = join(parent, 'copy');
    await cp(original, copy, { recursive: true });
    const state = await ClusterState.open(copy);
    await state.update(({ members }) => Promise.resolve(members));
    expect((await ClusterState.open(copy)).origin).toBeDefined();
    await ClusterState.create(copy, (existing) => Promise.resolve(existing!));
    expect((await ClusterState.open(copy)).origin).toBeUndefined();
  });

  test('a file of an early version names no folder: its servers are commanded, and the next change names it', async () => {
    const old = join(parent, 'old');
    await mkdir(old);
    await writeFile(join(old, CLUSTER_FILE), JSON.stringify(running));
    expect(await runningIn(old)).toEqual([1]);
    await (await ClusterState.open(old)).update(() => Promise.resolve([]));
    expect(JSON.parse(await readFile(join(old, CLUSTER_FILE), 'utf8'))).toMatchObject({ folder: { path: old } });
    expect(await runningIn(old)).toEqual([1]);
  });
});
