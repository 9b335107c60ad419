/** A command that would break a lock, repeat a run or lose a value refuses, and changes nothing. */
import { join } from 'node:path';
import {
  createClient,
  enqueue,
  fencedGet,
  fencedSet,
  Lock,
  Queue,
  schedule,
  Schedules,
  Semaphore,
  ZklError,
} from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { Redlock } from '@zkl/redlock';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startSite } from './transfer/transfer-site.ts';

const cleanup = new Cleanup();
const site = await startSite(cleanup);
const { client } = site;
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Runs a command that must be refused, and then again with the flag that forces it. */
async function expectRefused(root: string, words: string[], code: string, flag: string): Promise<void> {
  const before = await site.dump(root);
  const { code: exitCode, stdout, stderr } = await site.run(words);
  expect([exitCode, stdout + stderr]).toEqual([1, expect.stringContaining(code)]);
  expect(await site.dump(root)).toEqual(before);
  expect(await site.run([...words, flag])).toMatchObject({ code: 0 });
}

async function onlyChildOf(path: string): Promise<string> {
  return (await client.listChildren(path)).children[0]!.path;
}

describe('a held lock', () => {
  test.for(['delete -R %', 'delete -R % --json', 'rm -rf /missing %', 'txn delete % -R'])(
    'stops `%s`',
    async (line) => {
      const root = await site.tree({ a: '1' });
      await using session = await client.session();
      await new Lock(session, `${root}/locks/a`).acquire();
      await expectRefused(root, line.replace('%', root).split(' '), 'LOCK_HELD', '--break-locks');
      expect(await client.exists(root)).toBeUndefined();
    },
  );

  test.for(['rm -r %', 'mv % %-moved'])('of the redlock adapter stops `%s`', async (line) => {
    const root = await site.tree({ app: null });
    await using own = createClient({ endpoints: [site.endpoint], chroot: `${root}/app` });
    await new Redlock([own]).acquire(['payout'], 600_000);
    await expectRefused(root, line.replaceAll('%', root).split(' '), 'LOCK_HELD', '--break-locks');
    expect(await client.exists(root)).toBeUndefined();
  });

  test.for(['delete %', 'rm -f /missing %', 'rm -r %', 'txn delete %'])(
    "stops `%s` of its holder's znode",
    async (line) => {
      const root = await site.tree({ lock: null });
      await using session = await client.session();
      await new Lock(session, `${root}/lock`).acquire();
      const entry = await onlyChildOf(`${root}/lock`);
      await expectRefused(root, line.replace('%', entry).split(' '), `the lock ${root}/lock is held`, '--break-locks');
      expect(await client.exists(entry)).toBeUndefined();
    },
  );

  test('stops `rm` of a permit, of a permit of kazoo, and of a redlock', async () => {
    const root = await site.tree({ kazoo: null, 'kazoo-__lock__': null });
    await using session = await client.session();
    await new Semaphore(session, `${root}/api`, 2).acquire();
    await session.create(`${root}/kazoo/${'ab'.repeat(16)}`, null, { mode: 'ephemeral' });
    await using own = createClient({ endpoints: [site.endpoint], chroot: root });
    await new Redlock([own]).acquire(['payout'], 600_000);
    for (const parent of ['api/permits', 'kazoo', 'redlock'])
      await expectRefused(root, ['rm', await onlyChildOf(`${root}/${parent}`)], 'LOCK_HELD', '--break-locks');
  });

  test("of a job's instance stops `rm -r` of a large tree", async () => {
    const others = Array.from({ length: 40 }, (_, i) => [`a${i}`, `a${i}/child`]).flat();
    const root = await site.tree(Object.fromEntries(['app', ...others].map((path) => [path, null])));
    await using own = createClient({ endpoints: [site.endpoint], chroot: `${root}/app` });
    await schedule(own, 'report', { cron: '0 0 29 2 *' }, () => undefined).ready;
    const queue = `${root}/app/schedules/report/runners`;
    await expect.poll(async () => (await client.exists(queue))?.numChildren).toBe(1);
    expect((await new Inspector(client).listLocks(root)).locks).toEqual([]);
    await expectRefused(root, ['rm', '-r', root], `the lock ${queue} is held`, '--break-locks');
  });

  test('does not stop `rm` of other ephemeral znodes, or hide NOT_EMPTY', async () => {
    const root = await site.tree({ lock: null });
    await using session = await client.session();
    await new Lock(session, `${root}/lock`).acquire();
    const above = await session.create(`${root}/member-`, null, { mode: 'ephemeralSequential' });
    const beside = await session.create(`${root}/lock/note`, null, { mode: 'ephemeral' });
    expect(await site.run(['rm', above.path, beside.path])).toMatchObject({ code: 0, stderr: '' });
    expect((await site.run(['rm', `${root}/lock`])).stderr).toContain('NOT_EMPTY');
  });

  test.for(['rm -r %', 'rm %/lock-0000000000'])('is not ruled out if the search for it fails in `%s`', async (line) => {
    const root = await site.tree({});
    await using session = await client.session();
    await session.create(`${root}/lock-0000000000`, null, { mode: 'ephemeral' });
    const failure = new ZklError({ code: 'TIMEOUT', message: 'No reply', outcome: 'rejected' });
    using _ = vi.spyOn(Inspector.prototype, 'listLocks').mockRejectedValue(failure);
    expect((await site.run(line.replace('%', root).split(' '))).code).toBe(1);
    expect(await site.dump(root)).toEqual({ '.': null, 'lock-0000000000': null });
  });

  test('is found behind an empty page of the listing', async () => {
    const root = await site.tree({});
    await using session = await client.session();
    await new Lock(session, `${root}/lock`).acquire();
    const page = await new Inspector(client).listLocks(root);
    using _ = vi
      .spyOn(Inspector.prototype, 'listLocks')
      .mockImplementation((_, options) => Promise.resolve(options?.cursor ? page : { ...page, locks: [], next: 'a' }));
    await expectRefused(root, ['rm', '-r', root], 'LOCK_HELD', '--break-locks');
  });

  test('stops nothing beside it, or after its release', async () => {
    const root = await site.tree({ lock: null, 'lock-settings': '1' });
    await using session = await client.session();
    const handle = await new Lock(session, `${root}/lock`).acquire();
    expect((await site.run(['rm', '-r', `${root}/lock-settings`])).code).toBe(0);
    await handle.release();
    expect((await site.run(['rm', '-r', root])).code).toBe(0);
  });
});

const TTL = { ttlMs: 600_000 };

async function treeWithTtl(value: string): Promise<string> {
  const root = await site.tree({});
  await client.create(`${root}/flag`, value, TTL);
  return root;
}

async function expectTtlRefused(root: string, words: string[]): Promise<void> {
  const { code, stderr } = await site.run(words);
  expect([code, stderr]).toEqual([1, expect.stringMatching(`TTL_ZNODE.*${root}/flag`)]);
  expect(await site.dump(root)).toEqual({ '.': null, flag: 'on' });
  await client.delete(`${root}/flag`);
  expect((await site.run(words)).code).toBe(0);
}

test('`apply` writes no file to a TTL znode, but may write below one', async () => {
  const root = await treeWithTtl('on');
  await expectTtlRefused(root, ['apply', await site.files({ flag: 'off' }), root]);
  expect((await site.run(['apply', await site.files({ 'flag/child': 'x' }), await treeWithTtl('on')])).code).toBe(0);
});

test('`undo` restores the value of a TTL znode', async () => {
  const root = await treeWithTtl('on');
  const { mzxid } = (await client.exists(`${root}/flag`))!;
  await client.set(`${root}/flag`, 'off');
  expect((await site.run(['undo', `${root}/flag`, '--at', `0x${mzxid.toString(16)}`])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, flag: 'on' });
});

test('`undo` is not stopped by a znode that has been created again with a TTL', async () => {
  const root = await site.tree({ flag: 'on' });
  const { zxid } = await client.create(`${root}/host`, 'a');
  await client.transaction().delete(`${root}/flag`).create(`${root}/flag`, 'on', TTL).set(`${root}/host`, 'b').commit();
  await site.run(['undo', root, '--at', `0x${zxid.toString(16)}`]);
  expect(await site.dump(root)).toEqual({ '.': null, flag: 'on', host: 'a' });
});

describe.for(['import', 'cp', 'mv'])('`%s` over an existing subtree', (command) => {
  async function transfer(from: string, to: string): Promise<string[]> {
    if (command !== 'import') return [command, from, to, '--overwrite'];
    const file = join(site.directory, `${from.slice(1)}.json`);
    await site.run(['export', from, '--to-file', file]);
    return ['import', to, '--from-file', file];
  }

  test.for(['off', 'on'])("does not write the lasting value '%s' to a TTL znode", async (flag) => {
    const root = await treeWithTtl('on');
    await expectTtlRefused(root, await transfer(await site.tree({ flag }), root));
  });

  test('writes a TTL znode to a TTL znode', async () => {
    const root = await treeWithTtl('on');
    expect((await site.run(await transfer(await treeWithTtl('off'), root))).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, flag: 'off' });
  });

  const record = (fields: object) => JSON.stringify({ format: 1, cron: '* * * * *', runs: [], ...fields });
  const run = { scheduledAt: 60, attempts: 1, startedAt: 61 };
  const failed = [{ ...run, outcome: 'failed' }];

  test.for([
    ['plan', 'job', record({ plannedAt: 0 }), record({ plannedAt: 60 })],
    ['start', 'job', record({ dueAt: 60 }), record({ current: { ...run, token: '1' } })],
    ['failed attempt', 'job', record({ current: { ...run, token: '1' } }), record({ current: run })],
    ['outcome', 'job', record({ current: run }), record({ runs: failed })],
    ['first record', 'job', '', record({})],
    ['token', 'token', '4294967300', '4294967301'],
    ['token of another cluster', 'token', '+7', '+8'],
    ['replacement of a copied token', 'token', '9000000000', '04294967300'],
  ] as const)('moves forward, but not back to before a %s', async ([, name, earlier, later]) => {
    const root = await site.tree({ [name]: earlier, host: 'a' });
    expect((await site.run(await transfer(await site.tree({ [name]: later }), root))).code).toBe(0);
    const words = await transfer(await site.tree({ [name]: earlier, host: 'b' }), root);
    const note = { code: 0, stderr: expect.stringContaining('Kept the later job record or fencing token') as string };
    if (command === 'mv') return expectRefused(root, words, 'REWIND_REFUSED', '--force');
    expect(await site.run([...words, '--dry-run'])).toMatchObject(note);
    expect(await site.run(words)).toMatchObject(note);
    expect(await site.dump(root)).toEqual({ '.': null, [name]: later, host: 'b' });
    await site.run([...(await transfer(await site.tree({ [name]: earlier, host: 'b' }), root)), '--force']);
    expect(await site.dump(root)).toEqual({ '.': null, [name]: earlier, host: 'b' });
  });

  test.for([
    ['a setting that is named token', 'token', '123456', '100'],
    ['a retry', 'job', record({ runs: failed }), record({ runs: failed, current: { attempts: 0, isRetry: true } })],
    [
      'a step of the clock',
      'job',
      record({ plannedAt: 90 }),
      record({ plannedAt: 10, clockStep: { from: 90, to: 10, isAccepted: true } }),
    ],
  ] as const)('does not take %s for a step back', async ([, name, now, next]) => {
    const root = await site.tree({ [name]: now });
    expect((await site.run(await transfer(await site.tree({ [name]: next }), root))).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, [name]: next });
  });

  test('keeps a small token and its value, and refuses an earlier holder', async () => {
    const root = await site.tree({ last: '0' });
    await fencedSet(client, `${root}/last`, '2', 2n);
    const words = await transfer(await site.tree({ last: '1', 'last/token': '1' }), root);
    expect((await site.run(words)).code).toBe(command === 'mv' ? 1 : 0);
    expect(await site.dump(root)).toMatchObject({ last: '2' });
    await expect(fencedGet(client, `${root}/last`, 1n)).rejects.toMatchObject({ code: 'BAD_VERSION' });
  });

  test('delivers both of two items that have one name', async () => {
    const [from, root] = [await site.tree({}), await site.tree({})];
    for (const path of [from, root]) await enqueue(client, `${path}/mails`, path);
    const words = await transfer(from, root);
    expect((await site.run(words)).stderr).toContain('is added under another');
    if (command !== 'mv') expect((await site.run(words)).stdout).toContain('no changes');
    await enqueue(client, `${root}/mails`, 'new');
    await using session = await client.session();
    const queue = new Queue(session, `${root}/mails`);
    const taken = [await queue.take(), await queue.take(), await queue.take()];
    expect(taken.map((item) => item.text()).sort()).toEqual([from, root, 'new'].sort());
  });

  // After a move, the source is gone.
  if (command === 'mv') return;
  test('says that it brings back an acknowledged item', async () => {
    const [from, root] = [await site.tree({}), site.newPath()];
    await enqueue(client, `${from}/mails`, 'first');
    const words = await transfer(from, root);
    await site.run(words);
    await client.delete(`${root}/mails/items/item-0000000000`);
    expect((await site.run(words)).stderr).toContain('is delivered again');
  });
});

describe('a queue item that the export lacks, or has with another value,', () => {
  const item = 'mails/items/item-0000000000';
  async function importOf(from: string, to: string): Promise<string[]> {
    const file = join(site.directory, `${from.slice(1)}.json`);
    await site.run(['export', from, '--to-file', file]);
    return ['import', to, '--from-file', file, '--prune'];
  }
  async function withMail(mail: string): Promise<string> {
    const root = await site.tree({ host: 'a' });
    await enqueue(client, `${root}/mails`, mail);
    return root;
  }

  test.for(['enqueue', 'mv', 'cp', 'import'])('stays if `%s` has created it', async (how) => {
    const first = await withMail('later');
    const root = how === 'enqueue' ? first : site.newPath();
    if (how !== 'enqueue')
      await site.run(how === 'import' ? (await importOf(first, root)).slice(0, -1) : [how, first, root]);
    const { code, stderr } = await site.run(await importOf(await site.tree({ host: 'b' }), root));
    expect([code, stderr]).toEqual([0, expect.stringContaining('delivered again')]);
    expect(stderr).toContain('create it with `import --prune`');
    expect(await site.dump(root)).toMatchObject({ host: 'b', [item]: 'later' });
    const words = await importOf(await withMail('earlier'), root);
    const codes = [];
    for (const flags of [['--check'], [], ['--check']]) codes.push((await site.run([...words, ...flags])).code);
    expect(codes).toEqual([4, 0, 0]);
    const after = await site.dump(root);
    expect([after[item], Object.values(after)]).toEqual(['later', expect.arrayContaining(['earlier'])]);
  });

  test('follows the export in a standby, also beside an item that was there before', async () => {
    const copy = await site.tree({ host: 'a' });
    await client.put(`${copy}/mails/items/item-0000000007`, 'before');
    for (const mail of ['first', 'second', undefined]) {
      const live = mail === undefined ? await site.tree({ host: 'a' }) : await withMail(mail);
      expect((await site.run(await importOf(live, copy))).code).toBe(0);
      const { [item]: copied, ...others } = await site.dump(copy);
      expect([copied, Object.values(others).filter(Boolean)]).toEqual([mail, ['a', 'before']]);
    }
  });

  test.for(['producer', 'consumer'])('stays in a standby that a %s has begun to use', async (user) => {
    const root = site.newPath();
    await site.run(await importOf(await withMail('waiting'), root));
    await using session = await client.session();
    const queue = new Queue(session, `${root}/mails`);
    await (user === 'producer' ? queue.put('new') : queue.take());
    expect((await site.run(await importOf(await site.tree({ host: 'b' }), root))).code).toBe(0);
    expect(await site.dump(root)).toMatchObject({ host: 'b', [item]: 'waiting' });
  });

  test('does not make an unrelated export look like the right one', async () => {
    const [root, other] = [await withMail('mine'), await site.tree({})];
    await enqueue(client, `${other}/mails`, 'theirs');
    await expectRefused(root, await importOf(other, root), 'PRUNE_REFUSED', '--force');
  });
});

test('`import --prune` keeps the later pause of a job without an instance, but not that of a copy', async () => {
  const [live, copy] = [await site.tree({ host: 'a' }), site.newPath()];
  const job = schedule(client, 'job', { cron: '0 0 29 2 *', path: live }, () => undefined);
  await job.ready;
  await job.close();
  const file = join(site.directory, 'job.json');
  await site.run(['export', live, '--to-file', file]);
  await site.run(['import', copy, '--from-file', file]);
  for (const root of [live, copy]) {
    await new Schedules(client, root).pause('job');
    expect((await site.run(['import', root, '--from-file', file, '--prune'])).code).toBe(0);
    expect((await new Schedules(client, root).get('job'))?.isPaused).toBe(root === live);
  }
});
