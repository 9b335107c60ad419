import { Group, PersistentEphemeral, ServiceDirectory } from '@zkl/client-sdk';
import { expect, vi } from 'vitest';
import type { Member } from '@zkl/client-sdk/recipes/group';
import { z } from 'zod';
import { isPending, refusal, refuseCommits, settle, sleep, timedTests } from './timed-test.ts';

const it = timedTests();

it('a persistent ephemeral znode has the latest data in each session', async ({ admin, cluster, sessions, logged }) => {
  const own = new PersistentEphemeral(admin, '/a', 'first', 30_000);
  const stored = async () => (await admin.get('/a')).text();
  await own.set('before');
  await own.ready;
  expect([await stored(), sessions[0]!.timeoutMs]).toEqual(['before', 30_000]);
  await own.set('after');
  expect(await stored()).toBe('after');
  refuseCommits(sessions[0]!, refusal('SESSION_EXPIRED'));
  await own.set('expired');
  await cluster.expireSession(sessions[0]!);
  await sleep(1_000);
  expect([await stored(), logged('recipe_failed')]).toEqual(['expired', 0]);
  refuseCommits(sessions[1]!, refusal('NO_AUTH'));
  await expect(own.set('refused')).rejects.toMatchObject({ code: 'NO_AUTH' });
  await own[Symbol.asyncDispose]();
  expect(await admin.exists('/a')).toBeUndefined();
});

it("a persistent ephemeral znode waits for another session's, and leaves it alone", async ({ admin, sessions }) => {
  const other = await admin.session();
  await other.create('/a', 'other', { mode: 'ephemeral' });
  const own = new PersistentEphemeral(admin, '/a');
  expect(await isPending(own.ready)).toBe(true);
  await own.set('waiting');
  expect((await admin.get('/a')).text()).toBe('other');
  const create = sessions[1]!.create.bind(sessions[1]);
  vi.spyOn(sessions[1]!, 'create').mockImplementationOnce((...args) => own.set('creating').then(() => create(...args)));
  await other.close();
  await settle();
  expect((await admin.get('/a')).text()).toBe('creating');
});

it('after an outage, a new session replaces the znode without a gap', async ({ admin, cluster, sessions }) => {
  const own = new PersistentEphemeral(admin, '/a', 'first', 10_000);
  await own.ready;
  const from = (await admin.get('/a')).stat.czxid;
  await cluster.server(1).kill();
  await sleep(11_000);
  await cluster.restart(1);
  const events = admin.watch('/a', { from })[Symbol.asyncIterator]();
  const [deleted, created] = [await events.next(), await events.next()];
  await settle();
  await own.set('second');
  const { stat } = await admin.get('/a');
  expect([deleted, created]).toMatchObject([{ value: { zxid: stat.czxid } }, { value: { zxid: stat.czxid } }]);
  expect(stat).toMatchObject({ ephemeralOwner: sessions[1]!.id, version: 1 });
});

it('ready rejects if the recipe or its client is closed first', async ({ admin, client, logged }) => {
  await admin.create('/a');
  const closed = client();
  const [one, two] = [new PersistentEphemeral(admin, '/a'), new PersistentEphemeral(closed, '/a')];
  await settle();
  await Promise.all([one.close(), closed.close()]);
  await expect(one.ready).rejects.not.toHaveProperty('code');
  await expect(two.ready).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
  expect(logged('recipe_failed')).toBe(0);
});

it('a refused znode is retried, and reported once for each series of refusals', async ({ admin, logged, sessions }) => {
  await admin.create('/full');
  await admin.setQuota('/full', { countHard: 1 });
  const own = new PersistentEphemeral(admin, '/full/a');
  await expect(own.ready).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
  await sleep(300);
  await admin.setQuota('/full', { countHard: 2 });
  await sleep(300);
  expect(logged('recipe_failed')).toBe(1);
  vi.spyOn(sessions.at(-1)!, 'create').mockRejectedValueOnce(refusal('UNAVAILABLE', true));
  await admin.transaction().delete('/full/a').create('/full/b').commit();
  await sleep(300);
  expect(logged('recipe_failed')).toBe(2);
});

it('a group does not take a refusal for having no members', async ({ admin }) => {
  vi.spyOn(admin, 'children').mockImplementation(() => {
    throw refusal('NO_AUTH');
  });
  await expect(new Group(admin, '/group').members()).rejects.toMatchObject({ code: 'NO_AUTH' });
});

it('a view of a service omits invalid instances, and reports each once', async ({ admin, logged }) => {
  const slowSchema = z.number().refine(() => sleep(1).then(() => true));
  const services = new ServiceDirectory(admin, '/services', slowSchema);
  await services.announce('api', 'invalid', 'text' as never).ready;
  expect(logged('invalid_data')).toBe(1);
  await admin.put('/services/api/a', '1');
  const view = await services.follow('api');
  expect(view.instances()).toEqual([{ id: 'a', value: 1 }]);
  const onChange = vi.fn();
  view.onChange(onChange);
  await admin.put('/services/api/a', '2');
  await settle();
  expect([onChange.mock.calls, logged('invalid_data')]).toEqual([[[[{ id: 'a', value: 2 }]]], 2]);
});

const Mail = z.object({ hosts: z.array(z.object({ url: z.string() })) });
const schemas = {
  'no schema': undefined,
  'a schema': Mail,
  'an asynchronous schema': Mail.refine(() => Promise.resolve(true)),
  'a schema that returns objects of a class': Mail.transform(({ hosts }) => ({
    hosts: hosts.map(
      ({ url }) =>
        new (class Host {
          url = url;
        })(),
    ),
  })),
};

for (const [kind, schema] of Object.entries(schemas))
  it(`neither another listener nor the next list sees a listener's edits with ${kind}`, async ({ admin, logged }) => {
    const view = await new ServiceDirectory<z.infer<typeof Mail>>(admin, '/services', schema).follow('api');
    const seen: string[] = [];
    const edit = (all: ReturnType<typeof view.instances>): void => {
      seen.push(all.map(({ id, value }) => id + value.hosts[0]!.url).join());
      for (const { value } of (all as (typeof all)[number][]).reverse()) value.hosts[0]!.url += '/v1';
    };
    view.onChange(edit);
    view.onChange(edit);
    for (const id of 'ba') await admin.put(`/services/api/${id}`, '{"hosts":[{"url":"/"}]}').then(settle);
    expect(seen).toEqual(['b/', 'b/', 'a/,b/', 'a/,b/']);
    expect(view.instances().map(({ value }) => value.hosts[0]!.url)).toEqual(['//v1', '//v1']);
    expect(logged('callback_failed')).toBe(0);
  });

it('a view of a service returns the same objects until it changes', async ({ admin }) => {
  const validate = vi.fn((url: string) => new URL(url));
  const view = await new ServiceDirectory(admin, '/services', z.string().transform(validate)).follow('api');
  const onChange = vi.fn();
  view.onChange(onChange);
  for (const id of 'ab') await admin.put(`/services/api/${id}`, `"http://${id}"`).then(settle);
  validate.mockClear();
  const all = view.instances();
  expect(view.instances()).toBe(all);
  expect(onChange.mock.lastCall![0]).toBe(all);
  expect([view.pickNext(), view.pickNext()].map((picked) => all.indexOf(picked!))).toEqual([1, 0]);
  expect(all).toContain(view.pickRandom());
  expect(validate).not.toHaveBeenCalled();
});

it('nobody sees what another has changed in a view of a group', async ({ admin }) => {
  const [session, group] = [await admin.session(), new Group(admin, '/group')];
  const view = await group.follow();
  view.onChange((all) => Object.assign((all as Member[]).pop()!, { data: 'changed' }));
  for (const name of 'ba') await group.join(session, name, name).then(settle);
  expect(view.members().map(({ data }) => data)).toEqual(['a', 'b']);
});

it('a view hands out a value that is nested too deeply to be copied recursively', async ({ admin }) => {
  await admin.put('/services/api/a', '['.repeat(50_000) + ']'.repeat(50_000));
  const view = await new ServiceDirectory(admin, '/services').follow('api');
  expect(Array.isArray(view.pickNext()?.value)).toBe(true);
});

it('a burst costs a view only the changed values, and few calls of a listener', async ({ admin }) => {
  const put = (from: number) => Array.from({ length: 100 }, (_, at) => admin.put(`/services/api/${from + at}`, '1'));
  await Promise.all(put(100));
  const [validate, onChange] = [vi.fn(() => true), vi.fn()];
  const view = await new ServiceDirectory(admin, '/services', z.number().refine(validate)).follow('api');
  view.onChange(onChange);
  await Promise.all(put(200));
  await Promise.all(Array.from({ length: 100 }, (_, at) => admin.delete(`/services/api/${100 + at}`)));
  await settle();
  expect([validate.mock.calls.length, view.instances().length]).toEqual([200, 100]);
  expect(onChange).toHaveBeenLastCalledWith(view.instances());
  expect(onChange.mock.calls.length).toBeLessThan(10);
});

it('views list what the cluster has, after any changes', async ({ admin }) => {
  const group = new Group(admin, '/services/api');
  const [members, services] = [await group.follow(), await new ServiceDirectory(admin, '/services').follow('api')];
  for (let step = 1; step <= 40; step++) {
    const path = `/services/api/${(step * step * 7 + step) % 13}`;
    if (step % 3 === 0 && (await admin.exists(path))) await admin.deleteRecursive(path);
    else await admin.put(path, step % 5 === 0 ? 'invalid' : `${step}`).then(() => admin.put(`${path}/below`, '0'));
    await sleep(1);
    const all = await group.members();
    expect(members.members()).toEqual(all);
    expect(services.instances()).toEqual(
      all.flatMap(({ name, data }) => (data === 'invalid' ? [] : { id: name, value: +data })),
    );
  }
});

it('an announcement warns only if its id stays taken', async ({ admin, client, logged }) => {
  const announce = (id: string) =>
    new ServiceDirectory(client({ sessionTimeoutMs: 4_000 }), '/services').announce('mail', id, {});
  const [live, leaving] = [announce('a'), announce('b')];
  await Promise.all([live.ready, leaving.ready]);
  const [waiting, successor] = [announce('a'), announce('b')];
  await sleep(3_000);
  await leaving.close();
  await successor.ready;
  expect(logged('still_waiting')).toBe(0);
  await sleep(10_000);
  expect(logged('still_waiting')).toBe(1);
  await live.close();
  await waiting.ready;
  expect(await admin.exists('/services/mail/a')).toBeDefined();
});
