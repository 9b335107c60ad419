import { copyFile, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { DoubleBarrier, enqueue, fencedSet, Lock, Queue, runOnce } from '@zkl/client-sdk';
import { requests } from '@zkl/zookeeper/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { splitWords } from '../../../packages/cli/src/input/split-words.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { until } from '../../support/until.ts';
import { openSession } from '../../zookeeper/harness.ts';
import { numbered, type Site, startSite } from '../transfer/transfer-site.ts';
import { lastLines } from './last-lines.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup, { zookeeper: { enabled: true } })));
afterAll(() => cleanup[Symbol.asyncDispose]());

const now = async (at = site) => `0x${(await at.client.get('/')).zxid.toString(16)}`;
const text = async (path: string) => (await site.client.get(path)).text();
/** The words of the first printed command with this name. */
const printed = (output: string, name = 'undo') =>
  splitWords(new RegExp(`\`zkl (${name} [^\`]+)\``).exec(output)![1]!).words.map((word) => word.text);
const fileOf = (words: readonly string[]): string => words[words.indexOf('--from-file') + 1]!;

const undoLast = async (root: string, at = site) => at.run(await lastLines(at, root));

async function backup() {
  const file = join(site.directory, `${await now()}.zklb`);
  expect((await site.run(['backup', 'save', file])).code).toBe(0);
  return file;
}

const CONFIG = { '.': 'root', db: null, 'db/host': 'old', flags: 'on' };

describe('the data of an application', () => {
  test('returns after a recursive delete, by the command that `history` prints', async () => {
    const root = `${site.newPath()}/it's $HOME`;
    await site.client.put(`${root}/db/host`, 'old');
    await site.client.put(`${root}/flags`, 'on');
    await site.client.set(`${root}/db/host`, 'new');
    const before = await site.dump(root);
    await site.client.deleteRecursive(root);
    const undone = await undoLast(printed((await site.run(['history', `${root}/db/host`])).stderr)[1]!);
    expect(undone.code).toBe(0);
    expect(await site.dump(root)).toEqual(before);
    expect((await site.run(printed(undone.stderr))).code).toBe(0);
    expect(await site.client.exists(root)).toBeUndefined();
  });

  test('returns after an overwrite, although locks were used since', async () => {
    const root = await site.tree(CONFIG);
    await site.client.set(`${root}/db/host`, 'oops');
    await runOnce(site.client, 'job', 'slot', () => undefined, { keepMs: 86_400_000, path: `${root}/once` });
    expect((await undoLast(root)).code).toBe(0);
    expect(await site.dump(root)).toMatchObject({ ...CONFIG, 'once/job/done/slot': expect.any(String) as unknown });
  });

  test('returns after an `apply --prune` of several transactions, which is one line', async () => {
    const root = await site.tree({ ...CONFIG, ...numbered(1_200) });
    const before = await site.dump(root);
    const applied = await site.run(['apply', await site.files({ flags: 'off', extra: 'x' }), root, '--prune']);
    expect(applied.stderr).toContain('not atomic');
    const undone = await undoLast(root);
    expect(undone.code).toBe(0);
    expect(await site.dump(root)).toEqual(before);
    await expect(readFile(fileOf(printed(undone.stderr, 'import')))).rejects.toThrow('ENOENT');
  });

  test('returns to any earlier state after random writes', async () => {
    const path = fc.array(fc.constantFrom('a', 'b', 'a-b'), { minLength: 1, maxLength: 3 });
    const write = fc.tuple(path, fc.constantFrom('delete', null, '', 'x', 'y'));
    await fc.assert(
      fc.property(fc.array(write, { minLength: 1, size: 'medium', maxLength: 15 }), fc.nat(), async (writes, pick) => {
        const root = await site.tree({});
        const states: { at: string; tree: object }[] = [];
        for (const [names, data] of writes) {
          states.push({ at: await now(), tree: await site.dump(root) });
          const target = [root, ...names].join('/');
          if (data !== 'delete') await site.client.put(target, data);
          else if (await site.client.exists(target)) await site.client.deleteRecursive(target);
        }
        const { at, tree } = states[pick % states.length]!;
        const { code, stderr } = await site.run(['undo', root, '--at', at]);
        expect(code).toBe(0);
        const after = await site.dump(root);
        if (stderr.includes('whose sequence counter')) expect(after).toMatchObject(tree);
        else expect(after).toEqual(tree);
      }),
      { numRuns: 25 },
    );
  });

  test('goes back to a time between two deletions', async () => {
    const root = await site.tree(CONFIG);
    await site.client.delete(`${root}/flags`);
    const time = Date.now() + 1;
    await until('the clock has advanced', () => Date.now() > time);
    await site.client.deleteRecursive(root);
    expect((await site.run(['undo', root, '--at', new Date(time).toISOString()])).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': 'root', db: null, 'db/host': 'old' });
  });

  test('gets its value back although a lock has created its path again', async () => {
    const root = await site.tree(CONFIG);
    await site.client.deleteRecursive(root);
    await using session = await site.client.session();
    await using held = await new Lock(session, `${root}/lock`).acquire();
    expect((await undoLast(root)).code).toBe(0);
    expect(await site.dump(root)).toMatchObject(CONFIG);
    expect(held.signal.aborted).toBe(false);
  });

  test('returns below a container named `workers`, as that of withPartitions is', async () => {
    const root = await site.tree({});
    await site.client.create(`${root}/workers`, 'pool', { mode: 'container' });
    await site.client.create(`${root}/workers/count`, '5');
    await site.client.deleteRecursive(root);
    expect((await undoLast(root)).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, workers: 'pool', 'workers/count': '5' });
  });

  test('is named, with the exit code 4, if it stays because it looks like a fencing token', async () => {
    const root = await site.tree({ token: '1234' });
    const at = await now();
    await site.client.set(`${root}/token`, '9999');
    const { code, stderr } = await site.run(['undo', root, '--at', at]);
    expect(stderr).toContain(`newer state of 1 znode (${root}/token)`);
    expect(code).toBe(4);
  });

  test('stays deleted if the undo of its creation is repeated', async () => {
    const [root, at] = [site.newPath(), await now()];
    await site.client.put(root, 'oops');
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    const again = await site.run(['undo', root, '--at', at]);
    expect(again).toMatchObject({ code: 0, stderr: expect.stringContaining('already deleted') as unknown });
  });

  test('returns if it is a TTL znode that is named after an overwrite or its deletion', async () => {
    const root = await site.tree({});
    const banner = `${root}/banner`;
    await site.client.create(banner, 'good', { ttlMs: 600_000 });
    const at = await now();
    await site.client.set(banner, 'oops');
    expect((await site.run(['undo', root, '--at', at])).code).toBe(4);
    expect(await text(banner)).toBe('oops');
    expect((await undoLast(banner)).code).toBe(0);
    await site.client.delete(banner);
    expect((await undoLast(banner)).code).toBe(0);
    expect(await text(banner)).toBe('good');
  });

  test('is not changed by a dry run, which shows the differences and the zxid', async () => {
    const root = await site.tree(CONFIG);
    const at = await now();
    await site.client.set(`${root}/flags`, 'off');
    expect((await site.run(['undo', root, '--at', at, '--dry-run', '--json'])).lines()).toMatchObject([
      { change: 'update', path: `${root}/flags` },
      { command: 'undo', at, dryRun: true, updated: 1, notRestored: [] },
    ]);
    expect(await text(`${root}/flags`)).toBe('off');
  });

  test('is named, with the limits that a backup has, until its quota is set again', async () => {
    const root = await site.tree(CONFIG);
    await site.client.setQuota(root, { countHard: 777, bytesSoft: 5_000 });
    const from = join(site.directory, 'quota.zklb');
    const at = await site.backup(from);
    const undo = (...options: string[]) => site.run(['undo', root, '--at', at, ...options]);
    await site.client.deleteRecursive(root);
    await site.client.put(`${root}/flags`, 'default');
    const first = await undo();
    expect(first).toMatchObject({ code: 4, stderr: expect.stringContaining(`quota of 1 znode (${root})`) as unknown });
    expect(await site.dump(root)).toEqual(CONFIG);
    const { stdout, stderr } = await undo('--from', from, '--dry-run');
    expect(stderr).toContain(`(${root} --count-hard 777 --bytes-soft 5000)`);
    expect(stdout).toContain('no changes: 4 znodes unchanged, but see the notes');
    await site.client.setQuota(root, { countHard: 777 });
    expect(await undo()).toMatchObject({ code: 0, stdout: expect.stringContaining('up to date') as unknown });
  });

  test('is not restored without its ACL, unless the user agrees', async () => {
    const root = await site.tree({});
    const { client: zookeeper } = await openSession(cleanup, site.endpoint);
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 1 }];
    await zookeeper.call(requests.create(`${root}/secret`, 's', { acl }));
    const at = await now();
    await site.client.deleteRecursive(root);
    expect(await site.run(['undo', root, '--at', at])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('HAS_ACL') as unknown,
    });
    expect((await site.run(['undo', root, '--at', at, '--drop-acls'])).code).toBe(0);
  });
});

describe('the last lines before the question', () => {
  async function question(words: readonly string[]) {
    const { stderr } = await site.run(['undo', ...words], { ask: () => Promise.resolve('n') });
    return stderr.split('to delete').at(-1)!;
  }

  test('name the cluster, the time and the source', async () => {
    const [root, at] = [await site.tree(CONFIG), await now()];
    await site.client.deleteRecursive(root);
    const first = await question([root, '--at', at]);
    expect(first).toMatch(
      new RegExp(`${root} on the cluster .*${site.endpoint}\n.* before \\d{4}-.*\n.*change history`),
    );
  });

  test('say that a backup is of another cluster', async () => {
    const [root, other] = [await site.tree(CONFIG), await startSite(cleanup)];
    const [own, foreign] = [await backup(), join(other.directory, 'staging.zklb')];
    await other.client.put(root, 'staging');
    await other.run(['backup', 'save', foreign]);
    await site.client.set(root, 'oops');
    expect(await question([root, '--from', foreign])).toMatch(/state at \d{4}-.*\n.*staging.zklb.*ANOTHER CLUSTER/);
    expect(await question([root, '--from', own])).not.toContain('ANOTHER');
  });
});

describe('a change during the command', () => {
  test.for([
    ['a znode that it writes', 'flags', 1],
    ['another znode', 'db/host', 3],
  ] as const)('to %s fails it', async ([, name, code]) => {
    const root = await site.tree(CONFIG);
    const at = await now();
    await site.client.set(`${root}/flags`, 'off');
    const beforeCommit = () => site.client.set(`${root}/${name}`, 'theirs');
    const result = await site.run(['undo', root, '--at', at], { beforeCommit });
    expect(result).toMatchObject({ code, stderr: expect.stringContaining('CHANGED') as unknown });
    expect(await text(`${root}/${name}`)).toBe('theirs');
  });

  test('to a lock does not fail it', async () => {
    const root = await site.tree(CONFIG);
    await site.client.set(`${root}/flags`, 'off');
    await using session = await site.client.session();
    const ask = async () => (await new Lock(session, `${root}/locks/a`).acquire(), 'yes');
    expect((await site.run(await lastLines(site, root), { ask })).code).toBe(0);
    expect(await text(`${root}/flags`)).toBe('on');
  });
});

describe('fencing tokens', () => {
  async function fenced(path: string, data: string) {
    const token = BigInt(await now());
    await fencedSet(site.client, path, data, token);
    return token;
  }
  const expectStale = (path: string, token: bigint) =>
    expect(fencedSet(site.client, path, 'stale', token)).rejects.toMatchObject({ code: 'BAD_VERSION' });

  test.for(['set', 'deleteRecursive'] as const)(
    'after a wrong %s, a fenced value is the last that a holder wrote',
    async (mistake) => {
      const root = await site.tree({ ...CONFIG, progress: '0' });
      const at = await now();
      await fenced(`${root}/progress`, '1');
      await (mistake === 'set' ? site.client.set(`${root}/progress`, 'oops') : site.client.deleteRecursive(root));
      expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
      expect(await site.dump(root)).toMatchObject({ ...CONFIG, progress: '1' });
    },
  );

  test('a holder that keeps writing neither counts as the last change, nor fails the command', async () => {
    const root = await site.tree({ ...CONFIG, progress: '0' });
    await site.client.set(`${root}/flags`, 'oops');
    await fenced(`${root}/progress`, '1');
    const ask = async () => (await fenced(`${root}/progress`, '2'), 'y');
    const beforeCommit = () => fenced(`${root}/progress`, '3');
    expect((await site.run(await lastLines(site, root), { ask, beforeCommit })).code).toBe(0);
    expect(await site.dump(root)).toMatchObject({ ...CONFIG, progress: '3' });
  });

  test('no transaction leaves a znode without its token, or a queue without its counter', async () => {
    const root = await site.tree({ ...numbered(1_021), r: 'x' });
    await Promise.all(Object.keys(numbered(1_100)).map((name) => site.client.create(`${root}/r/${name}`)));
    const stale = await fenced(`${root}/r`, 'b');
    await fenced(`${root}/r`, 'c');
    const { path: last } = await site.client.create(`${root}/r/s-`, null, { sequential: true });
    await site.client.deleteRecursive(root);
    const words = await lastLines(site, root);
    let checks = 0;
    const beforeCommit = async () => {
      if (!(await site.client.exists(`${root}/r`))) return;
      await expectStale(`${root}/r`, stale);
      const { path } = await site.client.create(`${root}/r/s-`, null, { sequential: true });
      expect(path > last).toBe(true);
      checks += 1;
    };
    expect((await site.run(words, { beforeCommit })).code).toBe(0);
    expect(checks).toBeGreaterThan(0);
  });
});

describe('locks, queues and jobs', () => {
  test('a held lock stays, and so does its parent, which is newer than the earlier state', async () => {
    const root = await site.tree({});
    const at = await now();
    await site.client.put(`${root}/new/value`, 'x');
    await using session = await site.client.session();
    await using held = await new Lock(session, `${root}/new/lock`).acquire();
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect(await site.client.exists(`${root}/new/value`)).toBeUndefined();
    expect(await new Lock(session, `${root}/new/lock`).tryAcquire()).toBeUndefined();
    expect(held.signal.aborted).toBe(false);
  });

  test('sequential names do not repeat, also if the parent is newer than the earlier state', async () => {
    const root = await site.tree({ old: null });
    const at = await now();
    await site.client.create(`${root}/new`);
    const next = async (name: string) =>
      (await site.client.create(`${root}/${name}/n-`, null, { sequential: true })).path;
    for (const name of ['old', 'new']) await site.client.delete(await next(name));
    await site.client.delete(`${root}/old`);
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect([await next('old'), await next('new')]).toEqual([`${root}/old/n-0000000001`, `${root}/new/n-0000000001`]);
  });

  async function takeAll(root: string) {
    await using session = await site.client.session();
    const taken: string[] = [];
    await enqueue(site.client, root, 'end');
    while (taken.at(-1) !== 'end') {
      const item = await new Queue(session, root).take();
      taken.push(item.text());
      await item.acknowledge();
    }
    return taken.slice(0, -1);
  }

  test('a queue gets back the items that were deleted, but none that was acknowledged', async () => {
    const root = site.newPath();
    for (const item of ['a', 'b', 'c']) await enqueue(site.client, root, item);
    const at = await now();
    await using session = await site.client.session();
    await (await new Queue(session, root).take()).acknowledge();
    await site.client.deleteRecursive(root);
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect(await takeAll(root)).toEqual(['b', 'c']);
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect(await takeAll(root)).toEqual([]);
  });

  test('an item returns once, although a new item has taken its name', async () => {
    const root = site.newPath();
    for (const item of ['a', 'b']) await enqueue(site.client, root, item);
    const at = await now();
    await site.client.deleteRecursive(root);
    await enqueue(site.client, root, 'a');
    for (let round = 0; round < 2; round++) expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    await site.client.deleteRecursive(root);
    expect((await undoLast(root)).code).toBe(0);
    expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
    expect((await takeAll(root)).sort()).toEqual(['a', 'a', 'b']);
  });

  test('a sequential znode that may have been consumed is not restored, and the exit code is 4', async () => {
    const root = await site.tree({});
    const { path } = await site.client.create(`${root}/task-`, 'a', { sequential: true });
    const at = await now();
    await site.client.delete(path);
    const result = await site.run(['undo', root, '--at', at]);
    expect(result).toMatchObject({ code: 4, stderr: expect.stringContaining(`1 znode (${path})`) as unknown });
    expect((await site.run(printed(result.stderr, 'export'))).stdout).toContain('"a"');
  });

  test('a slot of runOnce stays done, and is done again after a deletion', async () => {
    const root = await site.tree({});
    const run = async () =>
      (await runOnce(site.client, 'job', 'slot', () => 0, { keepMs: 86_400_000, path: root })).ran;
    const at = await now();
    await run();
    await site.run(['undo', root, '--at', at]);
    expect(await run()).toBe(false);
    await site.client.deleteRecursive(root);
    expect((await undoLast(root)).code).toBe(0);
    expect(await run()).toBe(false);
  });

  test('a redlock, an assignment of partitions, and the round of a DoubleBarrier do not return', async () => {
    const root = await site.tree({ redlock: null });
    await site.client.create(`${root}/workers`, '{"assignment":{"a":["0"]}}', { mode: 'container' });
    await site.client.create(`${root}/redlock/lock-a`, '60000 id', { ttlMs: 60_000 });
    await using session = await site.client.session();
    await new DoubleBarrier(session, `${root}/barrier`, 1).enter();
    await site.client.deleteRecursive(root);
    expect((await undoLast(root)).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, redlock: null });
  });

  const record = (fields: object) =>
    JSON.stringify({ format: 1, cron: '0 0 1 1 *', timeZone: 'UTC', runs: [], ...fields });
  const JOB = { job: record({ plannedAt: 1 }), 'job/runners': 'schedule', 'job/instances': null, 'job/run-now': null };

  test.for([false, true])(
    'a job keeps its latest record, its pause and no old request (deleted: %s)',
    async (isDeleted) => {
      const root = await site.tree(JOB);
      const at = await now();
      await site.client
        .transaction()
        .delete(`${root}/job/run-now`)
        .set(`${root}/job`, record({ plannedAt: 2 }))
        .commit();
      await site.client.create(`${root}/job/paused`, '{"from":1}');
      const latest = await site.dump(root);
      if (isDeleted) await site.client.deleteRecursive(root);
      expect((await site.run(['undo', root, '--at', at])).code).toBe(0);
      expect((await site.run(['undo', `${root}/job/run-now`, '--at', at])).code).toBe(0);
      expect(await site.dump(root)).toEqual(latest);
    },
  );

  test('a run that was in progress at the deletion is not repeated', async () => {
    const root = await site.tree({ ...JOB, job: record({ current: { scheduledAt: 1, attempts: 1, token: '5' } }) });
    await site.client.deleteRecursive(root);
    expect((await undoLast(root)).stderr).toContain('It is not repeated');
    expect(await text(`${root}/job`)).toBe(record({}));
  });

  test('--from a backup uses the latest token, as long as the change history has it', async () => {
    const root = await site.tree(CONFIG);
    await fencedSet(site.client, root, 'root', BigInt(await now()));
    const from = await backup();
    const token = BigInt(await now());
    await fencedSet(site.client, root, 'later', token);
    await site.client.deleteRecursive(root);
    const refused = await site.run(['undo', root, '--from', from]);
    expect((await site.run(printed(refused.stderr))).code).toBe(0);
    expect(await site.dump(root)).toEqual({ ...CONFIG, token: String(token) });
  });

  test('once the change history is gone, the error names --from, which fences all holders and repeats no work', async () => {
    const short = await startSite(cleanup, { limits: { historyChangesMax: 1_000 } });
    const root = await short.tree({ ...CONFIG, ...JOB });
    await enqueue(short.client, `${root}/queue`, 'a');
    await fencedSet(short.client, root, 'root', BigInt(await now(short)));
    const from = join(short.directory, 'saved.zklb');
    const at = await short.backup(from);
    const later = BigInt(await now(short));
    await fencedSet(short.client, root, 'later', later);
    await short.client.deleteRecursive(root);
    await short.tree(numbered(1_000));
    for (const options of [[], ['--at', at], ['--at', new Date(0).toISOString()]]) {
      const gone = await short.run(['undo', root, ...options]);
      expect(gone).toMatchObject({ code: 1, stderr: expect.stringMatching(/HISTORY_GONE[^]*Pass --from/) as unknown });
    }
    expect((await short.run(['undo', root, '--at', at, '--from', from])).code).toBe(4);
    expect(await short.dump(root)).toEqual({ ...CONFIG, token: expect.any(String) as unknown });
    await expect(fencedSet(short.client, root, 'stale', later)).rejects.toMatchObject({ code: 'BAD_VERSION' });
  });
});

test('a deleted fenced value does not go back to the backup, although its writes are forgotten', async () => {
  const short = await startSite(cleanup, { limits: { historyChangesMax: 1_000 } });
  const root = await short.tree({ progress: '0' });
  const from = join(short.directory, 'saved.zklb');
  await fencedSet(short.client, `${root}/progress`, '1', BigInt(await now(short)));
  const at = await short.backup(from);
  await fencedSet(short.client, `${root}/progress`, '2', BigInt(await now(short)));
  await short.tree(numbered(1_000));
  await short.client.deleteRecursive(root);
  // A forgotten overwrite would look the same, so the value is named.
  expect((await short.run(['undo', root, '--at', at, '--from', from])).code).toBe(4);
  expect(await short.dump(root)).toMatchObject({ progress: '2' });
});

test('an interrupted undo that has evicted the mistake from the change history is finished from its file', async () => {
  const short = await startSite(cleanup, { limits: { historyChangesMax: 2_000 } });
  const root = await short.tree(numbered(1_500));
  const [before, at] = [await short.dump(root), await now(short)];
  await short.client.deleteRecursive(root);
  const beforeCommit = (count: number, interrupt: () => void) => count === 2 && interrupt();
  const stopped = await short.run(['undo', root, '--at', at], { beforeCommit });
  expect(stopped.code).toBe(3);
  expect((await short.run(printed(stopped.stderr))).stderr).toContain('HISTORY_GONE');
  const words = printed(stopped.stderr, 'import');
  cleanup.add(() => rm(fileOf(words)));
  expect((await short.run(words)).code).toBe(0);
  expect(await short.dump(root)).toEqual(before);
});

test.for([1, 2])(
  'the file of an undo that stops at transaction %i admits no stale holder, and repeats no item',
  async (stop) => {
    const short = await startSite(cleanup);
    const root = await short.tree({ ...numbered(1_100), x: '0' });
    await enqueue(short.client, `${root}/a`, 'item');
    const stale = BigInt(await now(short));
    await fencedSet(short.client, `${root}/x`, '1', stale);
    await fencedSet(short.client, `${root}/x`, '2', BigInt(await now(short)));
    const at = await now(short);
    await short.client.deleteRecursive(root);
    let file = '';
    const onOutput = (output: string) => output.includes('--from-file') && (file = fileOf(printed(output, 'import')));
    // A copy from before the first transaction is what a killed command leaves.
    const beforeCommit = async (count: number, interrupt: () => void) => {
      if (count === 1) await copyFile(file, join(short.directory, 'killed.json'));
      if (count === stop) interrupt();
    };
    await short.run(['undo', root, '--at', at], { onOutput, beforeCommit });
    cleanup.add(() => rm(file, { force: true }));
    await using session = await short.client.session();
    if (stop === 2) await (await new Queue(session, `${root}/a`).take()).acknowledge();
    const source = stop === 2 ? file : join(short.directory, 'killed.json');
    expect((await short.run(['import', root, '--from-file', source])).code).toBe(0);
    const values = await short.dump(root);
    expect(values).toMatchObject({ ...numbered(1_100), x: '2' });
    expect(Object.values(values).includes('item')).toBe(stop === 1);
    await expect(fencedSet(short.client, `${root}/x`, 'stale', stale)).rejects.toMatchObject({ code: 'BAD_VERSION' });
    await short.client.set(root, null);
    await fencedSet(short.client, `${root}/x`, '3', BigInt(await now(short)));
  },
);

test('an undo that evicts the mistake from the change history still knows which znodes were containers', async () => {
  const short = await startSite(cleanup, { limits: { historyChangesMax: 1_000 } });
  const root = await short.tree(numbered(900));
  const before = await short.dump(root);
  await short.client.create(`${root}/z`, null, { mode: 'container' });
  await short.client.deleteRecursive(root);
  expect((await undoLast(root, short)).code).toBe(0);
  expect(await short.dump(root)).toEqual(before);
});
