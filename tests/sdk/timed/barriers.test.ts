import { Barrier, DoubleBarrier, Group, withLock, type Client, type Session, type ZklError } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { isPending, overflowHistory, refusal, settle, SHORT_HISTORY, sleep, timedTests } from './timed-test.ts';

const it = timedTests(SHORT_HISTORY);
const participant = async (client: Client, size = 2) => new DoubleBarrier(await client.session(), '/round', size);

/** Runs `meanwhile` before the session receives the response to its next read of the barrier. */
function afterNextRead(session: Session, meanwhile: () => Promise<unknown>): void {
  const read = session.multiRead.bind(session);
  vi.spyOn(session, 'multiRead').mockImplementationOnce((...given) => read(...given).finally(meanwhile));
}

/** Adds an entry whose owner confirms nothing. Entries of 0.14 have no data. */
async function addEntry(session: Session, data: string | null): Promise<string> {
  await session.put('/round/members', '');
  return (await session.create('/round/members/member-', data, { mode: 'ephemeralSequential' })).path;
}

it('only an ephemeral barrier ends with its session', async ({ admin, childrenOf }) => {
  const session = await admin.session();
  await new Barrier(session, '/ephemeral').raise({ ephemeral: true });
  await new Barrier(session, '/persistent').raise();
  await session.close();
  expect(await childrenOf('/')).toEqual(['persistent']);
});

it('an object that has no barrier of its own lifts any', async ({ admin }) => {
  const [one, other] = [new Barrier(admin, '/a'), new Barrier(admin, '/a')];
  await one.raise();
  expect([await other.raise(), await one.lift(), await one.raise()]).toEqual([false, true, true]);
  expect([await other.lift(), await one.lift(), await other.raise()]).toEqual([true, false, true]);
  expect(await one.lift()).toBe(true);
});

it(
  'a raise that resolves with false does not keep a znode that a lock has created',
  { tags: 'slow' },
  async ({ admin }) => {
    await withLock(admin, '/deploy/lock', () => undefined);
    const barrier = new Barrier(admin, '/deploy');
    expect(await barrier.raise()).toBe(false);
    await sleep(60_000);
    expect(await admin.exists('/deploy')).toBeUndefined();
  },
);

it('a raise fails like a create', async ({ admin }) => {
  const { code, path, message } = (await admin.create('/missing/a').catch((error: unknown) => error)) as ZklError;
  await expect(new Barrier(admin, '/missing/a').raise()).rejects.toMatchObject({ code, path, message });
});

it('a raise creates its parents if a wrapper of create asks for that', async ({ admin }) => {
  const create = admin.create.bind(admin);
  vi.spyOn(admin, 'create').mockImplementation((path, data, options) =>
    create(path, data, { parents: true, ...options }),
  );
  expect(await new Barrier(admin, '/deploys/eu/gate').raise()).toBe(true);
});

it('a raise stays persistent if a wrapper of create has another default mode', async ({ admin }) => {
  const session = await admin.session();
  const create = session.create.bind(session);
  vi.spyOn(session, 'create').mockImplementation((path, data, options) =>
    create(path, data, { mode: 'ephemeral', ...options }),
  );
  await new Barrier(session, '/gate').raise();
  await session.close();
  expect(await admin.exists('/gate')).toBeDefined();
});

it('a raise has the TTL that a wrapper of create enforces', { tags: 'slow' }, async ({ admin }) => {
  const create = admin.create.bind(admin);
  vi.spyOn(admin, 'create').mockImplementation((path, data, options) =>
    create(path, data, { ...options, mode: 'ttl', ttlMs: 5000 }),
  );
  const barrier = new Barrier(admin, '/gate');
  expect([await barrier.raise(), await barrier.raise()]).toEqual([true, false]);
  await sleep(60_000);
  expect(await admin.exists('/gate')).toBeUndefined();
});

/** With the chroot, too deep for a member's write to create it, so it has a call of `create`. */
const DEEP_GROUP = `${'/app'.repeat(62)}/builds`;

it('a barrier and a group have the data that a wrapper of create supplies', async ({ admin }) => {
  await admin.put('/app'.repeat(62), '');
  const session = await admin.session();
  const create = session.create.bind(session);
  vi.spyOn(session, 'create').mockImplementation((path, data, options) => create(path, data ?? 'host-1', options));
  await new Barrier(session, '/gate').raise();
  await new Group(session, DEEP_GROUP).join(session, 'a');
  expect((await admin.get('/gate')).text()).toBe('host-1');
  expect((await admin.get(DEEP_GROUP)).text()).toBe('host-1');
});

it('a raise does not keep a znode of a lock if a wrapper of create adds data', { tags: 'slow' }, async ({ admin }) => {
  await withLock(admin, '/deploy/lock', () => undefined);
  const create = admin.create.bind(admin);
  vi.spyOn(admin, 'create').mockImplementation((path, _, options) => create(path, 'host-1', options));
  expect(await new Barrier(admin, '/deploy').raise()).toBe(false);
  await sleep(60_000);
  expect(await admin.exists('/deploy')).toBeUndefined();
});

it('a raise precedes a later lift if a wrapper of create adds parents', async ({ admin }) => {
  const create = admin.create.bind(admin);
  vi.spyOn(admin, 'create').mockImplementation((path, data, options) =>
    create(path, data, { parents: true, ...options }),
  );
  const barrier = new Barrier(admin, '/gate');
  await barrier.raise();
  expect(await Promise.all([barrier.raise(), barrier.lift()])).toEqual([false, true]);
  expect(await admin.exists('/gate')).toBeUndefined();
});

it('the parents that a wrapper of create adds to a group are persistent', async ({ admin }) => {
  const session = await admin.session();
  const create = session.create.bind(session);
  vi.spyOn(session, 'create').mockImplementation((path, data, options) =>
    create(path, data, { parents: options?.mode !== 'ephemeral', ...options }),
  );
  await new Group(session, DEEP_GROUP).join(session, 'a');
  vi.spyOn(session, 'create').mockImplementation((path, data, options) =>
    create(path, data, { parents: true, ...options }),
  );
  await new Group(session, '/builds').join(session, 'a');
  await session.close();
  await sleep(60_000);
  for (const path of ['/app'.repeat(62), '/builds']) expect(await admin.exists(path)).toBeDefined();
});

it('a refusal is not taken for a missing barrier', async ({ admin }) => {
  const [barrier, error] = [new Barrier(admin, '/a'), refusal('NO_AUTH')];
  vi.spyOn(admin, 'get').mockRejectedValue(error);
  vi.spyOn(admin, 'delete').mockRejectedValue(error);
  await expect(barrier.wait()).rejects.toBe(error);
  await expect(barrier.lift()).rejects.toBe(error);
});

it('a waiter that has missed changes continues only if its barrier was lifted', async ({ admin, client }) => {
  const waiter = client();
  const { stat } = await admin.create('/a');
  await overflowHistory(admin);
  const waiting = new Barrier(waiter, '/a').wait();
  expect(await isPending(waiting)).toBe(true);
  await admin.transaction().delete('/a').create('/a').commit();
  await waiting;
  vi.spyOn(waiter, 'get').mockResolvedValueOnce({ stat } as never);
  await new Barrier(waiter, '/a').wait();
});

it('neither a participant that gave up nor another znode opens a double barrier', async ({ admin }) => {
  const [first, second] = [await participant(admin), await participant(admin)];
  await expect(first.enter({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  await admin.put('/round/members/note', '');
  const entering = second.enter();
  expect(await isPending(entering)).toBe(true);
  await first.leave();
  await Promise.all([entering, first.enter()]);
});

it('a participant that has missed changes waits until the barrier is open', async ({ admin, sessions }) => {
  const [first, second] = [await participant(admin), await participant(admin)];
  afterNextRead(sessions[0]!, () => overflowHistory(admin));
  const entering = first.enter();
  expect(await isPending(entering)).toBe(true);
  await Promise.all([entering, second.enter()]);
  await sessions[1]!.close();
  await first.leave();
  expect(await admin.exists('/round/open')).toBeUndefined();
});

it('a participant that has missed the opening of the barrier enters', async ({ admin, sessions }) => {
  const first = await participant(admin);
  afterNextRead(sessions[0]!, () => admin.create('/round/open').then(() => overflowHistory(admin)));
  await first.enter({ timeoutMs: 10_000 });
});

it('the end of the previous round does not release a participant', async ({ admin, sessions }) => {
  const first = await participant(admin);
  await admin.put('/round/open', '');
  afterNextRead(sessions[0]!, () => admin.delete('/round/open'));
  await expect(first.enter({ timeoutMs: 1_000 })).rejects.toMatchObject({ name: 'TimeoutError' });
});

it('a leave that resolves late does not end the next round', async ({ admin, sessions, childrenOf }) => {
  const only = await participant(admin, 1);
  await only.enter();
  afterNextRead(sessions[0]!, () => sleep(1_000));
  const late = only.leave();
  await settle();
  await only.leave();
  await only.enter();
  await late;
  await only.leave();
  expect(await childrenOf('/round/members')).toEqual([]);
});

it('a replacement enters a running round at once, and the others wait for it', async ({ admin, sessions }) => {
  const [lost, slow, fast] = [await participant(admin, 3), await participant(admin, 3), await participant(admin, 3)];
  await Promise.all([lost.enter(), slow.enter(), fast.enter()]);
  await sessions[0]!.close();
  const leaving = fast.leave();
  const replacement = await participant(admin, 3);
  await settle();
  await replacement.enter();
  await expect(slow.leave({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  expect([await isPending(leaving), await isPending(slow.leave())]).toEqual([true, true]);
  await Promise.all([leaving, replacement.leave()]);
});

it('a replacement enters a running round while the session of its predecessor lasts', async ({ admin }) => {
  await Promise.all([(await participant(admin)).enter(), (await participant(admin)).enter()]);
  expect(await isPending((await participant(admin)).enter())).toBe(false);
});

it('a repeated leave waits for the others', async ({ admin }) => {
  const [fast, slow] = [await participant(admin), await participant(admin)];
  await Promise.all([fast.enter(), slow.enter()]);
  await expect(fast.leave({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  await slow.leave();
  const entering = slow.enter();
  await settle();
  // The next round, for which the other participant already waits, does not delay it.
  await fast.leave();
  await Promise.all([entering, fast.enter()]);
  await expect(fast.leave({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  const again = fast.leave();
  expect(await isPending(again)).toBe(true);
  await Promise.all([again, slow.leave()]);
});

it('a participant that crashes and enters again counts once', async ({ admin, client, cluster }) => {
  const crashing = client();
  (await participant(crashing, 3)).enter().catch(() => undefined);
  const first = (await participant(admin, 3)).enter();
  await settle();
  cluster.isolate(crashing);
  const restarted = (await participant(admin, 3)).enter();
  expect([await isPending(first), await isPending(restarted)]).toEqual([true, true]);
  await Promise.all([first, restarted, (await participant(admin, 3)).enter()]);
});

it('a participant that crashes and enters again during the count counts once', async ({ admin }) => {
  const [dead, session] = [await admin.session(), await admin.session()];
  const addEntries = () =>
    Promise.all([1, 2].map(() => dead.create('/round/members/member-', null, { mode: 'ephemeralSequential' })));
  await admin.put('/round/members', '');
  await addEntries();
  afterNextRead(session, addEntries);
  const entering = new DoubleBarrier(session, '/round', 3).enter({ timeoutMs: 1_000 });
  await expect(entering).rejects.toMatchObject({ name: 'TimeoutError' });
});

it('nobody waits in `leave` for a participant that gave up', async ({ admin }) => {
  await expect((await participant(admin)).enter({ timeoutMs: 10 })).rejects.toMatchObject({ name: 'TimeoutError' });
  const pair = [await participant(admin), await participant(admin)];
  await Promise.all(pair.map((each) => each.enter()));
  expect(await isPending(Promise.all(pair.map((each) => each.leave())))).toBe(false);
});

for (const order of ['the same', 'the opposite'])
  it(`a round costs each participant little if they leave in ${order} order`, async ({ admin, sessions }) => {
    const size = 24;
    const all = await Promise.all(Array.from({ length: size }, () => participant(admin, size)));
    let events = 0;
    for (const session of sessions) {
      const watch = session.watch.bind(session);
      vi.spyOn(session, 'watch').mockImplementation((path, options) => {
        const [own, twin] = [watch(path, options), watch(path, options)];
        twin.forEach(() => void (events += 1)).catch(() => undefined);
        const close = own.close.bind(own);
        return Object.assign(own, { close: () => [close(), twin.close()] });
      });
    }
    const [reads, listings] = (['multiRead', 'children'] as const).map((call) =>
      sessions.map((session) => vi.spyOn(session, call)),
    );
    for (const call of ['enter', 'leave'] as const) {
      const calls = [];
      for (const each of call === 'leave' && order === 'the opposite' ? all.toReversed() : all) {
        calls.push(each[call]());
        await sleep(1);
      }
      await Promise.all(calls);
    }
    expect(events).toBeLessThan(7 * size);
    expect(Math.max(...reads!.map(({ mock }) => mock.calls.length))).toBeLessThan(10);
    expect(listings!.flatMap(({ mock }) => mock.calls).length).toBeLessThan(7);
  });

it('a burst of arrivals at a barrier that dead entries fill is confirmed together', async ({ admin }) => {
  const [size, dead] = [20, await admin.session()];
  await Promise.all(Array.from({ length: size }, () => addEntry(dead, 'admits')));
  const entering = [];
  for (const each of await Promise.all(Array.from({ length: size }, () => participant(admin, size)))) {
    entering.push(each.enter());
    await sleep(1);
  }
  await Promise.all(entering);
  const { children } = await admin.listChildren('/round/members', { withStat: true });
  expect(Math.max(...children.map(({ stat }) => stat!.version))).toBeLessThan(4);
});

it('the barrier opens although its newest participant has crashed', async ({ admin, sessions }) => {
  const [first, second, dead] = [await participant(admin), await participant(admin), await admin.session()];
  const entering = first.enter({ timeoutMs: 1_000 });
  await settle();
  for (const session of sessions.slice(0, 2)) afterNextRead(session, () => addEntry(dead, 'admits').then(settle));
  await Promise.all([entering, second.enter({ timeoutMs: 1_000 })]);
});

it('the barrier opens although another child has taken the number of its last entry', async ({ admin }) => {
  const entering = (await participant(admin)).enter({ timeoutMs: 1_000 });
  await settle();
  await admin.create('/round/members/note');
  await Promise.all([entering, (await participant(admin)).enter({ timeoutMs: 1_000 })]);
});

it('a participant of 0.14 that arrives last needs only to create its entry', async ({ admin }) => {
  const entering = (await participant(admin)).enter();
  await settle();
  await addEntry(await admin.session(), null);
  expect(await isPending(entering)).toBe(false);
});

it('`leave` resolves when the last participant dies after the first that waited', async ({ admin, sessions }) => {
  const [first, second, last] = [await participant(admin, 3), await participant(admin, 3), await participant(admin, 3)];
  await Promise.all([first.enter(), second.enter(), last.enter()]);
  first.leave().catch(() => undefined);
  await settle();
  const leaving = second.leave();
  await settle();
  await sessions[0]!.close();
  expect(await isPending(leaving)).toBe(true);
  await sessions[2]!.close();
  expect(await isPending(leaving)).toBe(false);
});

it('the last to leave does not wait for one that has crashed in `leave`', async ({ admin, client, cluster }) => {
  const crashing = client();
  const [first, last] = [await participant(crashing), await participant(admin)];
  await Promise.all([first.enter(), last.enter()]);
  first.leave().catch(() => undefined);
  await settle();
  cluster.isolate(crashing);
  expect(await isPending(last.leave())).toBe(false);
});

it('`leave` needs no space in a quota', async ({ admin }) => {
  const [first, last] = [await participant(admin), await participant(admin)];
  await Promise.all([first.enter(), last.enter()]);
  await admin.setQuota('/round', { countHard: 1 });
  const leaving = first.leave();
  expect(await isPending(leaving)).toBe(true);
  await Promise.all([leaving, last.leave()]);
});

it('a barrier leaves no znode behind', { tags: 'slow' }, async ({ admin, childrenOf }) => {
  const pair = [await participant(admin), await participant(admin)];
  await Promise.all(pair.map((each) => each.enter()));
  await Promise.all([pair[0]!.leave(), settle().then(() => pair[1]!.leave())]);
  await sleep(60_000);
  expect(await childrenOf('/')).toEqual([]);
});

it('a participant of 0.13 counts without a confirmation', async ({ admin }) => {
  const first = (await participant(admin, 3)).enter();
  await settle();
  await (await admin.session()).create('/round/members/m-', null, { mode: 'ephemeralSequential' });
  expect(await isPending(first)).toBe(true);
  await Promise.all([first, (await participant(admin, 3)).enter()]);
});

it('a group that enters while the previous round is being closed leaves together', async ({ admin, sessions }) => {
  const [previous, fast, slow] = [await participant(admin, 1), await participant(admin), await participant(admin)];
  await previous.enter();
  // The listing that shows the empty barrier arrives late.
  const list = sessions[0]!.children.bind(sessions[0]);
  vi.spyOn(sessions[0]!, 'children').mockImplementationOnce(async function* (path, options) {
    yield* list(path, options);
    await sleep(100);
  });
  const closing = previous.leave();
  await settle();
  await Promise.all([fast.enter(), slow.enter(), closing]);
  const leaving = fast.leave();
  expect(await isPending(leaving)).toBe(true);
  await Promise.all([leaving, slow.leave()]);
});

for (const end of ['closed', 'killed'])
  it(`a job that was ${end} during a round starts again with all its participants`, async (clients) => {
    const { admin, client, cluster, logged, sessions } = clients;
    const old = client({ sessionTimeoutMs: 10_000 });
    await Promise.all([1, 2, 3].map(async () => (await participant(old, 3)).enter()));
    if (end === 'killed') cluster.isolate(old);
    else await Promise.all(sessions.map((session) => session.close()));
    const all = await Promise.all([1, 2, 3].map(() => participant(admin, 3)));
    const entering = all.slice(1).map((each) => each.enter());
    await sleep(20_000);
    expect(await isPending(Promise.race(entering))).toBe(true);
    expect(logged('still_waiting')).toBe(2);
    await Promise.all([...entering, all[0]!.enter()]);
    await Promise.all(all.map((each) => each.leave()));
  });

it('a participant of a deleted round admits nobody to a later one', async ({ admin }) => {
  await (await participant(admin, 1)).enter();
  await admin.deleteRecursive('/round');
  await addEntry(await admin.session(), 'admits');
  await admin.create('/round/open', 'admits');
  expect(await isPending((await participant(admin)).enter())).toBe(true);
});

it('neither an ordinary wait nor a restart of all participants warns', async ({ admin, logged, sessions }) => {
  const entering = (await participant(admin)).enter();
  await sleep(2_000);
  await Promise.all([entering, (await participant(admin)).enter()]);
  await Promise.all(sessions.map((session) => session.close()));
  await Promise.all([1, 2].map(async () => (await participant(admin)).enter()));
  await sleep(2_000);
  expect(logged('still_waiting')).toBe(0);
});

it('a replacement is admitted by a replacement', async ({ admin, sessions }) => {
  await Promise.all([(await participant(admin)).enter(), (await participant(admin)).enter()]);
  await (await participant(admin)).enter();
  await Promise.all(sessions.slice(0, 2).map((session) => session.close()));
  expect(await isPending((await participant(admin)).enter())).toBe(false);
});

it('a replacement enters a round of participants of 0.14, which admit nobody', async ({ admin }) => {
  await admin.put('/round/members', '');
  await (await admin.session()).create('/round/members/member-', null, { mode: 'ephemeralSequential' });
  await admin.create('/round/open');
  expect(await isPending((await participant(admin)).enter())).toBe(false);
});

it('a replacement enters a round whose participants of 0.14 are all leaving', async ({ admin, client, cluster }) => {
  const crashing = client();
  const entering = (await participant(crashing)).enter();
  await settle();
  const old = await addEntry(await admin.session(), null);
  await entering;
  await admin.delete(old);
  cluster.isolate(crashing);
  expect(await isPending((await participant(admin)).enter())).toBe(false);
});

it('`leave` waits for a participant of 0.14 that has joined the round, and ends its turn', async (clients) => {
  const { admin, childrenOf } = clients;
  const only = await participant(admin, 1);
  await only.enter();
  const old = await addEntry(await admin.session(), null);
  const leaving = only.leave();
  expect(await isPending(leaving)).toBe(true);
  await Promise.all([leaving, admin.delete(old)]);
  await settle();
  expect(await childrenOf('/round/waiting')).toEqual([]);
});

it('an admission that overtakes the end of a round keeps it open', async ({ admin, sessions }) => {
  const only = await participant(admin, 1);
  await only.enter();
  const list = sessions[0]!.children.bind(sessions[0]);
  vi.spyOn(sessions[0]!, 'children').mockImplementationOnce(async function* (path, options) {
    yield* list(path, options);
    await addEntry(await admin.session(), 'admits');
    await admin.set('/round/open', 'admits');
  });
  expect(await isPending(only.leave({ timeoutMs: 1_000 }))).toBe(true);
});

it('the barrier opens although its newest participant gives up without a count', async ({ admin, sessions }) => {
  const [first, second, other] = [await participant(admin), await participant(admin), await admin.session()];
  const entering = first.enter({ timeoutMs: 1_000 });
  await settle();
  afterNextRead(sessions[0]!, () => sleep(10));
  const read = sessions[1]!.multiRead.bind(sessions[1]);
  vi.spyOn(sessions[1]!, 'multiRead').mockImplementationOnce(async (...given) => {
    await addEntry(other, 'admits');
    void sleep(50).then(() => other.close());
    return read(...given);
  });
  await Promise.all([entering, second.enter({ timeoutMs: 1_000 })]);
});

it('the others count after a while if the newest participant has crashed before them', async ({ admin, sessions }) => {
  const [only, dead] = [await participant(admin, 1), await admin.session()];
  const read = sessions[0]!.multiRead.bind(sessions[0]);
  const reads = vi.spyOn(sessions[0]!, 'multiRead').mockImplementation(async (...given) => {
    if (reads.mock.calls.length === 1) await addEntry(dead, 'admits');
    if (reads.mock.calls.length > 10) throw new Error('The participant reads without end.');
    return read(...given);
  });
  await only.enter({ timeoutMs: 1_000 });
  expect(await admin.exists('/round/open')).toBeDefined();
});

it('a participant enters if the barrier opens and the others leave during its pause', async ({ admin, sessions }) => {
  const [late, others] = [await participant(admin), await admin.session()];
  const [one, two] = [await addEntry(others, 'admits'), await addEntry(others, 'admits')];
  afterNextRead(sessions[0]!, () =>
    admin.transaction().create('/round/open', 'admits').delete(one).delete(two).commit(),
  );
  expect(await isPending(late.enter())).toBe(false);
});

describe('if the server refuses watches', () => {
  const it = timedTests({ limits: { watchesPerStreamMax: 1 } });
  async function withoutWatches(client: Client, size: number): Promise<DoubleBarrier> {
    const session = await client.session();
    await session.watch('/other').ready();
    return new DoubleBarrier(session, '/round', size);
  }

  it('participants still enter and leave together', async ({ admin }) => {
    const all = await Promise.all([1, 2, 3].map(() => withoutWatches(admin, 3)));
    for (const call of ['enter', 'leave', 'enter', 'leave'] as const) {
      const waiting = all.slice(1).map((each) => each[call]());
      await sleep(3_000);
      expect(await isPending(Promise.race(waiting))).toBe(true);
      await Promise.all([...waiting, all[0]![call]()]);
    }
  });

  it('a replacement is still admitted', async ({ admin, sessions }) => {
    const pair = [await withoutWatches(admin, 2), await withoutWatches(admin, 2)];
    await Promise.all(pair.map((each) => each.enter()));
    await sessions[0]!.close();
    const replacement = await withoutWatches(admin, 2);
    await replacement.enter({ timeoutMs: 10_000 });
    await expect(pair[1]!.leave({ timeoutMs: 3_000 })).rejects.toMatchObject({ name: 'TimeoutError' });
  });
});
