/** A copy keeps the values of containers, and `--prune` keeps what recipes have written. */
import { join } from 'node:path';
import { enqueue, fencedSet, schedule } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { afterAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { RARELY, storeJob } from '../../support/stored-job.ts';
import { startSite } from './transfer-site.ts';

const cleanup = new Cleanup();
const site = await startSite(cleanup);
const { client } = site;
afterAll(() => cleanup[Symbol.asyncDispose]());

async function exported(root: string): Promise<string> {
  const file = join(await site.files({}), 'export.json');
  await site.run(['export', root, '--to-file', file]);
  return file;
}

test.each(['cp', 'import'])('after `%s`, no container loses a value that it has or gets', async (command) => {
  const [root, copy] = [await site.tree({}), site.newPath()];
  const assignment = '{"assignment":{}}';
  // The last follows the workers in the same transaction.
  const values = { election: 'election', lock: null, valued: 'mine', workers: assignment, zebra: null };
  for (const [name, value] of Object.entries(values))
    await site.client.create(`${root}/${name}`, value, { mode: 'container' });
  const again = ['import', copy, '--from-file', await exported(root)];
  const { stderr } = await site.run(command === 'cp' ? ['cp', root, copy] : again);
  expect(stderr).toContain(`1 container (${copy}/valued), so the copy is persistent`);
  expect((await site.run(again)).stderr).not.toContain('Kept the kind');
  const containers = async () =>
    (await new Inspector(site.client).listAttributes(copy)).znodes
      .map(({ path }) => path.slice(copy.length + 1))
      .sort();
  expect(await containers()).toEqual(['election', 'lock', 'workers', 'zebra']);
  for (const name of ['election', 'lock']) await site.client.set(`${copy}/${name}`, 'mine');
  await site.client.set(`${copy}/workers`, assignment);
  expect(await containers()).toEqual(['workers', 'zebra']);
});

test('`apply --prune` keeps copied items and jobs, of which a directory says nothing', async () => {
  const [live, copy] = [await site.tree({ host: 'a' }), site.newPath()];
  await enqueue(client, `${live}/mails`, 'first');
  await storeJob(client, `${live}/job`);
  await site.run(['cp', live, copy]);
  expect((await site.run(['apply', await site.files({ host: 'a' }), copy, '--prune'])).code).toBe(0);
  expect(await site.dump(copy)).toEqual(await site.dump(live));
});

test('`import --prune` keeps a job that has had an instance, and a small token, but no setting', async () => {
  const root = await site.tree({ host: 'a', last: '0', api: null, 'api/token': '123456' });
  await client.transaction().create(`${root}/db`).create(`${root}/db/token`, '123456').commit();
  await fencedSet(client, `${root}/last`, '1', 2n);
  const job = schedule(client, 'job', { cron: RARELY, path: root }, () => undefined);
  await job.ready;
  await job.close();
  const { job: record } = await site.dump(root);
  const file = await exported(await site.tree({ host: 'b' }));
  expect((await site.run(['import', root, '--from-file', file, '--prune'])).code).toBe(0);
  const after = await site.dump(root);
  expect(after).toMatchObject({ host: 'b', last: '1', 'last/token': '2', job: record });
  expect([after['api'], after['db']]).toEqual([undefined, undefined]);
});

test.each(['apply', 'import'])('`%s --prune` keeps a fencing token that the input lacks', async (command) => {
  const contents = { host: 'b', last: '1' };
  const root = await site.tree({ host: 'a', last: '0' });
  const { zxid } = await client.get(root);
  await fencedSet(client, `${root}/last`, '1', zxid);
  const words =
    command === 'apply'
      ? ['apply', await site.files(contents), root]
      : ['import', root, '--from-file', await exported(await site.tree(contents))];
  expect((await site.run([...words, '--prune'])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, ...contents, 'last/token': String(zxid) });
});

test('`--prune` keeps the value that a fencing token guards, if the input has only a directory there', async () => {
  const root = await site.tree({ host: 'a', last: '0' });
  const { zxid } = await client.get(root);
  await fencedSet(client, `${root}/last`, '1', zxid);
  expect((await site.run(['apply', await site.files({ host: 'b', 'last/note': 'a' }), root, '--prune'])).code).toBe(0);
  expect(await site.dump(root)).toMatchObject({ host: 'b', last: '1', 'last/token': String(zxid) });
});

test('a later token that is kept may rise after --base', async () => {
  const root = await site.tree({ host: 'a', token: '+8' });
  const file = await exported(await site.tree({ host: 'b', token: '+7' }));
  const base = String((await client.get(root)).zxid);
  await client.set(`${root}/token`, '+9');
  expect((await site.run(['import', root, '--from-file', file, '--prune', '--base', base])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': null, host: 'b', token: '+9' });
});
