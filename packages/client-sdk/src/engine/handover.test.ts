import { getEventListeners } from 'node:events';
import { describe, expect, it, vi } from 'vitest';
import { IGNORED_BY_HANDOVERS } from '../base/call-markers/ignored-by-handovers.ts';
import { INTERNALS } from '../client/internals.ts';
import { startScripted, startScriptedSession, track, trackWatch } from '../testing/scripted-cluster.ts';
import { ABSENT, advance, DELETED, WATCHING } from '../testing/scripted-stream.ts';
import { WriteOrigins } from './stream/writes/write-task-attribution.ts';

const LIMIT_MS = 2_500;

async function start(options = {}) {
  const { cluster, client, session, events } = await startScriptedSession(options);
  const { handover, clusterAccess } = session[INTERNALS].caller!;
  const timeouts = (): number => events.filter((event) => event === 'handover_timed_out').length;
  return { cluster, client, session, handover, activity: clusterAccess.activity, timeouts };
}

describe('a handover waits', () => {
  it('for the earlier writes of another stream, and then leaves nothing behind', async () => {
    const { cluster, client, handover, timeouts } = await start();
    const { signal } = new AbortController();
    track(client.exists('/read'));
    track(client.delete('/internal', IGNORED_BY_HANDOVERS));
    expect(handover.untilWritten('/lock')).toBeUndefined();
    track(client.delete('/earlier'));
    const wait = track(handover.untilWritten('/lock', { signal, withinMs: 500 }));
    await cluster.reply(ABSENT, DELETED);
    expect(wait.status).toBe('pending');
    await cluster.reply(DELETED);
    expect(wait.status).toBe('resolved');
    const next = [handover.lastWait, handover.lastWaitFor('/lock'), handover.untilWritten('/q', { isItem: true })];
    expect(next).toEqual([undefined, undefined, undefined]);
    await advance(500);
    expect([timeouts(), getEventListeners(signal, 'abort')]).toEqual([0, []]);
  });

  it('for the writes of its own stream only if it bypasses that', async () => {
    const { session, handover } = await start();
    track(session.delete('/a'));
    expect(handover.delay('/lock', () => Promise.resolve())).toBeUndefined();
    expect(handover.untilWritten('/lock', { bypassesStream: true })).toBeDefined();
  });

  it('for no write that was never sent, or whose session has ended', async () => {
    const { cluster, client, session } = await start();
    track(session.delete('/a'));
    cluster.stream.sendGoodbye('SESSION_EXPIRED');
    cluster.pause();
    track(client.delete('/b', { timeoutMs: 10 }));
    await advance();
    expect(client[INTERNALS].caller!.handover.untilWritten('/lock', { bypassesStream: true })).toBeUndefined();
  });

  it('for the calls of recipes, unless it is an item', async () => {
    const { handover, activity } = await start();
    const finishRecipe = activity.recipeWrites.begin();
    const release = track(handover.untilWritten('/lock'));
    expect(handover.untilWritten('/q', { isItem: true })).toBeUndefined();
    const finishUpdate = activity.compoundWrites.begin();
    const item = track(handover.untilWritten('/q', { isItem: true }));
    const last = track(handover.lastWait);
    finishUpdate();
    await advance();
    expect([item.status, release.status, last.status]).toEqual(['resolved', 'pending', 'pending']);
    expect(handover.untilWritten('/q', { isItem: true })).toBeUndefined();
    finishRecipe();
    await advance();
    expect(last.status).toBe('resolved');
  });

  it.each([true, false])('for the latest handover before it (items: %s)', async (isItem) => {
    const { cluster, session, handover } = await start();
    for (const path of ['/a', '/b']) {
      track(session.delete(path));
      track(handover.untilWritten('/q', { isItem, bypassesStream: true }));
    }
    await cluster.reply(DELETED, ABSENT);
    const waits = [handover.lastWait, handover.lastWaitFor('/q'), handover.untilWritten('/q', { isItem: true })];
    const first = track(Promise.race(waits.map((wait) => Promise.resolve(wait))));
    await advance();
    expect(first.status).toBe('pending');
    await cluster.reply(DELETED);
    expect(first.status).toBe('resolved');
  });

  it("for a function's own updates, and not for a backlog from before it", async () => {
    const { handover, activity } = await start();
    const origins = (activity.origins = new WriteOrigins());
    const backlog = [activity.compoundWrites.begin(), origins.beginCompound({})];
    track(handover.untilWritten('/handle'));
    await advance();
    const finishOwn = origins.beginCompound(undefined);
    const own = track(handover.untilWritten('/lock', { origin: { tasks: [], startMs: performance.now() } }));
    const last = track(handover.lastWait);
    finishOwn();
    await advance();
    expect([own.status, last.status]).toEqual(['resolved', 'pending']);
    for (const finish of backlog) finish();
    await advance();
    expect(handover.untilWritten('/q', { isItem: true })).toBeUndefined();
  });

  it('for all updates if the runtime cannot tell whose they are', async () => {
    const { handover, activity } = await start();
    activity.origins = undefined;
    activity.compoundWrites.begin();
    expect(handover.untilWritten('/lock', { origin: { tasks: [], startMs: 0 } })).toBeDefined();
  });

  it('until the watches of another stream show the event that granted the work', async () => {
    const { cluster, client, handover } = await start();
    cluster.stream.send({ events: [{ zxid: (1n << 32n) + 7n }] });
    const { watch } = trackWatch(client, '/a');
    await cluster.reply(WATCHING);
    for (const path of ['/a', '/b']) track(client.exists(path));
    const wait = track(handover.untilWatchesCatchUp('/lock'));
    await cluster.reply(ABSENT);
    expect(wait.status).toBe('pending');
    await cluster.reply({ ...ABSENT, zxid: { epoch: 1, counter: 7 } });
    expect(wait.status).toBe('resolved');
    watch.close();
    expect(handover.untilWatchesCatchUp('/lock')).toBeUndefined();
  });

  it('of a session for as long as a write is pending, also after its probe has timed out', async () => {
    const { cluster, client, session, handover, timeouts } = await start({ timeoutMs: 120_000 });
    track(client.delete('/earlier', { timeoutMs: 100_000 }));
    const wait = track(handover.untilWritten('/lock'));
    await advance(80_000);
    expect([wait.status, session.signal.aborted, timeouts()]).toEqual(['pending', false, 0]);
    // The client reconnects after a random delay, so the write may be between two streams.
    const resent = () => cluster.stream.received.includes('delete /earlier') && !cluster.stream.isClosed;
    for (let ms = 0; ms < 10_000 && !resent(); ms += 10) await advance(10);
    cluster.streams.findLast(({ received }) => received.includes('delete /earlier'))!.sendReplies(DELETED);
    await advance();
    expect(wait.status).toBe('resolved');
  });

  it.each(['client', 'session'] as const)('until the close of the %s leaves the session to expire', async (what) => {
    const { cluster, client, session, handover, activity, timeouts } = await start();
    activity.compoundWrites.begin();
    const release = track(handover.delay('/lock', () => session.delete('/lock'), { isRelease: true }));
    const closing = track(what === 'client' ? client.close() : session.close({ timeoutMs: 2_500 }));
    await advance(2_600);
    expect([closing.status, release.status, timeouts()]).toEqual(['resolved', 'SESSION_EXPIRED rejected', 1]);
    expect(cluster.streams.flatMap(({ received }) => received).filter((call) => /delete|Close/.test(call))).toEqual([]);
  });

  it('at the close of the client also if its session is reconnecting', async () => {
    const { cluster, client, activity, timeouts } = await start();
    activity.compoundWrites.begin();
    cluster.stream.end();
    const closing = track(client.close());
    await advance(2_600);
    expect([closing.status, timeouts()]).toEqual(['resolved', 1]);
    expect(cluster.streams.flatMap(({ received }) => received)).not.toContain('sessionClose');
  });

  it('without a session for as long as an update is pending', async () => {
    const { client, activity, timeouts } = await start();
    const finish = activity.compoundWrites.begin();
    const wait = track(client[INTERNALS].caller!.handover.untilWritten('/q', { isItem: true }));
    await advance(4 * LIMIT_MS);
    expect(wait.status).toBe('pending');
    finish();
    await advance();
    expect([wait.status, timeouts()]).toEqual(['resolved', 0]);
  });

  it('until a given limit, which is reported once for simultaneous waits of one kind', async () => {
    const { client, activity, timeouts } = await start();
    const { handover } = client[INTERNALS].caller!;
    activity.compoundWrites.begin();
    trackWatch(client, '/a');
    const waits = ['/a', '/b'].map((path) => track(handover.untilWritten(path, { withinMs: LIMIT_MS })));
    await advance(LIMIT_MS - 1);
    expect(waits[0]!.status).toBe('pending');
    await advance(1);
    expect([waits[1]!.status, timeouts()]).toEqual(['resolved', 1]);
    track(handover.untilWritten('/c', { withinMs: 10 }));
    track(handover.untilWatchesCatchUp('/c', { withinMs: 10, bypassesStream: true }));
    await advance();
    expect(timeouts()).toBe(3);
  });

  it('for nothing once its session has ended', async () => {
    const { client, session, handover, activity } = await start();
    activity.compoundWrites.begin();
    trackWatch(client, '/a');
    const wait = track(handover.untilWritten('/lock'));
    session.abandon();
    await advance();
    expect([wait.status, session.state]).toEqual(['resolved', 'closed']);
    expect([handover.untilWritten('/lock'), handover.untilWatchesCatchUp('/lock')]).toEqual([undefined, undefined]);
  });
});

it.each([
  ['an update', ['release']],
  ['a write of another stream', ['release']],
  ["a recipe's call", ['release', 'record']],
])('an exit during %s sends %j, and nothing twice', async (pending, expected) => {
  const { cluster, client, handover, activity } = await start();
  const sent: string[] = [];
  const send = (name: string) => () => Promise.resolve(sent.push(name));
  activity.recipeWrites.begin();
  track(client.delete('/a'));
  track(handover.delay('/lock', send('release'), { isRelease: true }));
  track(handover.delay('/job', send('record')));
  if (pending !== 'a write of another stream') await cluster.reply(DELETED);
  if (pending === 'an update') activity.compoundWrites.begin();
  handover.onExit();
  expect(sent).toEqual(expected);
  expect(handover.untilWritten('/lock')).toBeUndefined();
  await advance();
  expect(sent).toEqual(['release', 'record']);
});

it.each(['update', 'write'])('an exit sends an acknowledgement although it can lose a later %s', async (later) => {
  const { client, session, handover, activity } = await start();
  const acknowledge = vi.fn(() => Promise.resolve());
  activity.recipeWrites.begin();
  track(session.delete('/result'));
  track(handover.delay('/item', acknowledge));
  if (later === 'update') activity.compoundWrites.begin();
  else track(client.delete('/status'));
  handover.onExit();
  expect(acknowledge).toHaveBeenCalledOnce();
});

it('an exit sends no acknowledgement behind an item that it drops', async () => {
  const { handover, activity } = await start();
  const send = vi.fn(() => Promise.resolve());
  const finishUpdate = activity.compoundWrites.begin();
  track(handover.delay('/results', send, { isItem: true }));
  finishUpdate();
  track(handover.delay('/item', send));
  activity.compoundWrites.begin();
  handover.onExit();
  expect(send).not.toHaveBeenCalled();
});

it.each([{ path: '/lock' }, {}])('a wait that reaches its limit is logged with the fields %j', async (fields) => {
  const warn = vi.fn();
  const { handover, clusterAccess } = startScripted({ logger: { info: warn, warn } }).client[INTERNALS].caller!;
  clusterAccess.activity.compoundWrites.begin();
  track(handover.untilWritten(fields.path, { withinMs: LIMIT_MS }));
  await advance(LIMIT_MS);
  expect(warn.mock.calls[0]?.[0]).toStrictEqual({ event: 'handover_timed_out', ...fields });
});
