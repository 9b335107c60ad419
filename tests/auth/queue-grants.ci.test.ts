import { createClient, enqueue, Queue, type Client } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { APP_GRANT, POLICY, startGuarded, tokenOf } from './support.ts';

it('a producer that may only write creates its queue, and a consumer needs no grant above it', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl, setPolicy } = await startGuarded(cleanup);
  const client = cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf('app') } }));
  await setPolicy(POLICY.replace(APP_GRANT, APP_GRANT.replace('read, ', '')));
  await Promise.all(['a', 'b'].map((item) => enqueue(client, '/top/app/queue', item)));
  await expect(client.get('/top/app/queue')).rejects.toMatchObject({ code: 'NO_AUTH' });
  await expect(enqueue(client, '/top/elsewhere', 'c')).rejects.toMatchObject({ code: 'NO_AUTH' });
  await setPolicy(POLICY.replace(APP_GRANT, APP_GRANT.replace('read, ', '').replace('/top/app', '/')));
  await enqueue(client, '/top/elsewhere', 'c');
  // Its queue's path is an implicit container too, which takes a first value and keeps it.
  await setPolicy(POLICY.replace(APP_GRANT, APP_GRANT.replace('/top/app', '/')));
  expect(await client.create('/top/elsewhere', 'mine', { ifAbsent: true })).toMatchObject({ created: true });

  await setPolicy(POLICY);
  const queue = new Queue(await client.session(), '/top/app/queue');
  expect([(await queue.take()).text(), (await queue.take()).text()]).toEqual(['a', 'b']);
});

it("a write-only producer's item creates the containers within its grant, and no others", async () => {
  await using cleanup = new Cleanup();
  const { baseUrl, setPolicy } = await startGuarded(cleanup, { timing: { emptyContainerMs: 0 } });
  const [app, ops] = ['app', 'ops'].map((name) =>
    cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token: tokenOf(name) } })),
  ) as [Client, Client];
  await setPolicy(POLICY.replace(APP_GRANT, APP_GRANT.replace('read, ', '').replace('/top/app', '/new/app')));
  await expect(enqueue(app, '/new/app/queue', '')).rejects.toThrow('The recipe needs /new, which is missing');
  await ops.create('/new');
  await Promise.all([enqueue(app, '/new/app/queue', ''), app.delete('/new/app/queue/items/item-0000000000')]);
  await until('the cleanup', async () => !(await ops.exists('/new/app')));
});
