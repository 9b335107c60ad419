/** `undo` takes back the named writes and no others, and exits with 0 only if all are back. */
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import { afterAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { startSite } from '../transfer/transfer-site.ts';

const HISTORY_CHANGES = 100;
const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const site = await startSite(cleanup, { limits: { historyChangesMax: HISTORY_CHANGES } });
const { client } = site;
const colleague = cleanup.use(createClient({ endpoints: [site.endpoint], timeoutMs: PATIENCE_MS }));

const hex = (zxid: bigint) => `0x${zxid.toString(16)}`;
const now = async () => hex((await client.get('/')).zxid);
const only = ({ zxid }: { zxid: bigint }) => ['--at', hex(zxid - 1n), '--to', hex(zxid)];
const ending = (code: number, text: string) => ({ code, stderr: expect.stringContaining(text) as unknown });
const yes = { ask: () => Promise.resolve('y') };

async function setRepeatedly(path: string, count = HISTORY_CHANGES + 1): Promise<void> {
  const writes = client.transaction();
  for (let done = 0; done < count; done++) writes.set(path, 'busy');
  await writes.commit();
}

test('--at keeps the write of its millisecond, and --to takes it back', async () => {
  const root = await site.tree({ a: 'old', b: 'old', c: 'old' });
  const times: string[] = [];
  for (const key of ['a', 'b', 'c']) {
    const { mtime } = (await client.set(`${root}/${key}`, 'new')).stat;
    times.push(new Date(mtime).toISOString());
    await until('the clock has advanced', async () => (await client.set('/', null)).stat.mtime > mtime);
  }
  expect((await site.run(['undo', root, '--at', times[2]!])).code).toBe(0);
  expect((await site.run(['undo', root, '--at', times[0]!, '--to', times[1]!])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, a: 'new', b: 'old', c: 'new' });
});

test('an undo can be repeated, although the first one is a later write of another client', async () => {
  const root = await site.tree({ a: 'old' });
  const words = ['undo', root, ...only(await client.set(`${root}/a`, 'wrong'))];
  expect([(await site.run(words)).code, (await site.run(words)).code]).toEqual([0, 0]);
});

test('a path that has never existed is an error', async () => {
  expect(await site.run(['undo', site.newPath(), '--at', await now()])).toMatchObject(ending(1, 'NO_NODE'));
});

describe('the later write of another client stays, with exit code 4,', () => {
  test('in a TTL znode that is named', async () => {
    const path = site.newPath();
    await client.create(path, 'old', { ttlMs: 600_000 });
    const mistake = await client.set(path, 'wrong');
    await colleague.set(path, 'good');
    expect((await site.run(['undo', path, ...only(mistake)])).code).toBe(4);
    expect(await site.dump(path)).toEqual({ '.': 'good' });
  });

  test('if it deletes a TTL znode that is named', async () => {
    const path = site.newPath();
    await client.create(path, 'old', { ttlMs: 600_000 });
    const mistake = await client.set(path, 'wrong');
    await colleague.delete(path);
    expect((await site.run(['undo', path, ...only(mistake)])).code).toBe(4);
    expect(await client.exists(path)).toBeUndefined();
  });

  test.for(['new', 'new/child'])('at %s, if the mistake has created that znode or its parent', async (name) => {
    const root = await site.tree({});
    const mistake = await client.create(`${root}/new`, 'wrong');
    await colleague.put(`${root}/${name}`, 'good');
    expect((await site.run(['undo', root, ...only(mistake)])).code).toBe(4);
    expect(await site.dump(root)).toMatchObject({ [name]: 'good' });
  });
});

test.for([
  ['no', undefined, 'CANCELLED'],
  ['y', 'host', 'CHANGED'],
  ['y', 'flags', 'CHANGED'],
  ['y', 'new', 'CHANGED'],
] as const)(
  'with the answer %s and a write to %s at the question, nothing is written',
  async ([answer, name, code]) => {
    const [root, at] = [await site.tree({ host: 'old', flags: 'on' }), await now()];
    await client.transaction().set(`${root}/flags`, 'off').set(root, 'oops').commit();
    const ask = async () => (name && (await client.put(`${root}/${name}`, 'theirs')), answer);
    const result = await site.run(['undo', root, '--at', at], { ask });
    expect(result).toMatchObject({ ...ending(1, code), stdout: expect.stringContaining('+"on"') as unknown });
    expect(result.stderr).toContain(`${root} on the cluster`);
    expect((await client.get(root)).text()).toBe('oops');
  },
);

describe('if the change history', () => {
  test('has lost the mistake, nothing counts as restored', async () => {
    const root = await site.tree({ a: 'old' });
    const [at, time] = [await now(), new Date((await client.exists(root))!.ctime - 1).toISOString()];
    await client.set(`${root}/a`, 'wrong');
    await setRepeatedly('/');
    for (const options of [['--dry-run'], ['--at', at], ['--at', time]])
      expect(await site.run(['undo', root, ...options])).toMatchObject(ending(1, 'HISTORY_GONE'));
  });

  test('may have lost the start of the mistake, the exit code is 4', async () => {
    const root = await site.tree({ a: 'old', b: 'old' });
    const [first, second] = await Promise.all([client.set(`${root}/a`, 'wrong'), client.set(`${root}/b`, 'wrong')]);
    await setRepeatedly('/', HISTORY_CHANGES - 1);
    const result = await site.run(['undo', root, '--at', hex(first.zxid), '--to', hex(second.zxid)]);
    expect(result).toMatchObject(ending(4, 'may have begun before'));
    expect(await site.dump(root)).toEqual({ '.': null, a: 'wrong', b: 'old' });
  });

  test('has lost the deletion of a TTL znode, the exit code is 4', async () => {
    const [root, busy] = [await site.tree({}), site.newPath()];
    await using session = await client.session();
    await session.create(busy, null, { mode: 'ephemeral' });
    await client.create(`${root}/banner`, 'sale', { ttlMs: 600_000 });
    const at = await now();
    await client.delete(`${root}/banner`);
    await setRepeatedly(busy);
    expect(await site.run(['undo', root, '--at', at])).toMatchObject(ending(4, 'forgotten changes of TTL znodes'));
  });
});

describe('--from', () => {
  test('needs --at or a terminal for a backup file', async () => {
    const [root, from] = [await site.tree({ a: 'old' }), join(site.directory, 'own.zklb')];
    await site.run(['backup', 'save', from]);
    await client.set(`${root}/a`, 'wrong');
    expect(await site.run(['undo', root, '--from', from])).toMatchObject(ending(2, 'requires --at'));
    expect((await site.run(['undo', root, '--from', from, '--dry-run'])).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, a: 'wrong' });
    expect((await site.run(['undo', root, '--from', from], yes)).code).toBe(0);
    expect(await site.dump(root)).toEqual({ '.': null, a: 'old' });
  });

  test('needs --at for a followed directory, whose end includes the mistake', async () => {
    const result = await site.run(['undo', '/app', '--from', site.directory, '--dry-run']);
    expect(result).toMatchObject(ending(2, 'with a directory, --from requires --at'));
  });

  test('refuses --to with a backup of another cluster, whose zxids mean other writes', async () => {
    const [other, from] = [await startSite(cleanup), join(site.directory, 'foreign.zklb')];
    const root = await site.tree({ a: 'ours' });
    await other.client.put(`${root}/a`, 'theirs');
    const words = ['undo', root, '--from', from, '--at', await other.backup(from)];
    expect(await site.run([...words, '--to', await now()])).toMatchObject(ending(2, 'another cluster'));
    expect(await site.run(words)).toMatchObject({ stderr: expect.stringContaining('another cluster') as unknown });
    expect(await site.dump(root)).toEqual({ '.': null, a: 'theirs' });
  });
});
