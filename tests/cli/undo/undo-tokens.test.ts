/** `undo` never lowers a fencing token, because that would admit a stale holder. */
import { fencedGet, fencedSet } from '@zkl/client-sdk';
import { afterAll, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startSite } from '../transfer/transfer-site.ts';

const cleanup = new Cleanup();
const site = await startSite(cleanup);
const { client } = site;
afterAll(() => cleanup[Symbol.asyncDispose]());

const now = async () => (await client.get('/')).zxid;

test.for([
  { what: 'stays', mistakes: [] },
  { what: 'is deleted', mistakes: ['delete'] },
  { what: 'is deleted, and a stale holder writes', mistakes: ['delete', 'staleWrite'] },
  { what: 'is deleted again after that write', mistakes: ['delete', 'staleWrite', 'delete'] },
])('a token is not lowered if it $what', async ({ mistakes }) => {
  const root = await site.tree({ '.': 'a' });
  const stale = await now();
  await fencedSet(client, root, 'b', stale);
  const latest = await now();
  await fencedSet(client, root, 'c', latest);
  for (const mistake of mistakes) {
    if (mistake === 'delete') await client.deleteRecursive(root);
    else await client.create(root).then(() => fencedSet(client, root, 'x', stale));
  }
  expect((await site.run(['undo', root, '--at', `0x${latest.toString(16)}`])).code).toBe(0);
  expect(await site.dump(root)).toEqual({ '.': 'b', token: String(latest) });
  await expect(fencedSet(client, root, 'stale', stale)).rejects.toMatchObject({ code: 'BAD_VERSION' });
});

test('`undo --to` fences a holder that has read the value that goes back', async () => {
  const root = await site.tree({ '.': 'a' });
  await fencedSet(client, root, 'b', await now());
  const [at, { zxid: to }] = [await now(), await client.set(root, 'wrong')];
  await fencedGet(client, root, to);
  expect((await site.run(['undo', root, '--at', String(at), '--to', String(to)])).code).toBe(0);
  await expect(fencedSet(client, root, 'from wrong', to)).rejects.toMatchObject({ code: 'BAD_VERSION' });
  expect((await client.get(root)).text()).toBe('b');
});
