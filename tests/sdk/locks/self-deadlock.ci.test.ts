import {
  leaderTerms,
  Lock,
  MultiLock,
  Queue,
  ReadWriteLock,
  runOnce,
  schedule,
  Semaphore,
  withLock,
  type Client,
  type Session,
} from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RELEASE } from '../../../packages/client-sdk/src/client/internals.ts';
import { abandonHandles } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { RARELY } from '../../support/stored-job.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { Fixture } from '../contract/fixture.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
let client: Client;
let session: Session;
let stop: AbortController;
/** The client's timeout, which no other timer has. Its timers pass when the test says so. */
const TIMEOUT_MS = PATIENCE_MS + 1;
const timers = new Map<NodeJS.Timeout, () => void>();

beforeEach(async () => {
  const [setTimer, clearTimer] = [setTimeout, clearTimeout];
  vi.spyOn(globalThis, 'setTimeout').mockImplementation(((fn: () => void, ms: number, ...rest: []) => {
    const timer = setTimer(fn, ms, ...rest);
    if (ms === TIMEOUT_MS && /checkLater|trackRun/.test(new Error().stack!)) timers.set(timer, fn);
    return timer;
  }) as never);
  vi.spyOn(globalThis, 'clearTimeout').mockImplementation(
    (timer) => (timers.delete(timer as never), clearTimer(timer)),
  );
  fixture = await Fixture.create(cluster.endpoints);
  client = fixture.client({ timeoutMs: TIMEOUT_MS });
  session = await client.session();
  stop = new AbortController();
});
afterEach(async () => {
  stop.abort();
  await fixture[Symbol.asyncDispose]();
  vi.restoreAllMocks();
  expect([
    timers.size,
    (globalThis as Record<symbol, Map<string, object>>)[Symbol.for(`zkl.locks.${RELEASE}`)]?.size ?? 0,
  ]).toEqual([0, 0]);
});

/** Lets any amount of time pass, and returns the reports. */
async function reports(): Promise<string[]> {
  for (const [timer, fn] of timers) {
    clearTimeout(timer);
    fn();
  }
  // The logger is called in a microtask.
  await Promise.resolve();
  return fixture.lines.filter(({ event }) => event === 'waits_for_itself').map(({ message }) => message);
}

const nothing = (): void => undefined;
const waiting = () => ({ signal: stop.signal });
const untilEntries = (path: string, count: number) =>
  until(async () => (await client.exists(path))?.numChildren === count);
const lock = () => new Lock(session, '/a').acquire(waiting());
const read = () => new ReadWriteLock(session, '/a').acquireRead(waiting());
const write = () => new ReadWriteLock(session, '/a').acquireWrite(waiting());
const permit = () => new Semaphore(session, '/a', 2).acquire(waiting());
const once = (fn: () => unknown) => runOnce(client, 'a', 1, fn, { keepMs: 86_400_000, ...waiting() });

it.each<[string, () => Promise<unknown>]>([
  ['Lock twice', () => lock().then(lock)],
  ['tryAcquire, then acquire', () => new Lock(session, '/a').tryAcquire().then(lock)],
  ['a writer that reads', () => write().then(read)],
  ['a reader that writes', () => read().then(write)],
  ['MultiLock', () => lock().then(() => new MultiLock(session, ['/0', '/a']).acquire(waiting()))],
  ['all permits, and one more', () => permit().then(permit).then(permit)],
  ['Lock in withLock', () => withLock(client, '/a', lock)],
  ['withLock under Lock', () => lock().then(() => withLock(client, '/a', nothing, waiting()))],
  ['runOnce in itself', () => once(() => once(nothing))],
])('reports %s, once', async (_, run) => {
  run().catch(nothing);
  await until(async () => (await reports()).length > 0);
  expect(await reports()).toEqual([expect.stringMatching(/waits for itself at .*\/a.*: it holds that lock/)]);
});

it('does not report a call that waits for the function of another task', async () => {
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const first = withLock(client, '/a', () => (started.resolve(), finished.promise));
  await started.promise;
  const second = withLock(client, '/a', nothing);
  await until(() => timers.size > 0);
  const seen = await reports();
  finished.resolve();
  await Promise.all([first, second]);
  expect(seen).toEqual([]);
});

it('does not report waits for other processes, or for the items of a queue', async () => {
  await client.create('/b/permits', null, { parents: true });
  await client.create('/a');
  for (const path of ['/a/lock-', '/b/permits/permit-'])
    await session.create(path, null, { mode: 'ephemeralSequential' });
  const semaphore = new Semaphore(session, '/b', 2);
  await semaphore.acquire();
  for (const count of [1, 2]) {
    withLock(fixture.client({ timeoutMs: TIMEOUT_MS }), '/a', nothing, waiting()).catch(nothing);
    semaphore.acquire(waiting()).catch(nothing);
    new Queue(session, '/c').take(waiting()).catch(nothing);
    await Promise.all([untilEntries('/a', count + 1), untilEntries('/b/queue', 1), untilEntries('/c/takers', count)]);
  }
  expect(await reports()).toEqual([]);
});

it('does not report two clients that schedule one job', async () => {
  for (const each of [client, fixture.client({ timeoutMs: TIMEOUT_MS })])
    await schedule(each, 'job', { cron: RARELY }, nothing).ready;
  expect(await reports()).toEqual([]);
});

it('reports a wait for the function of another client of this process', async () => {
  await withLock(fixture.client(), '/a', async () => {
    lock().catch(nothing);
    await until(async () => (await reports()).length > 0);
  });
  expect(await reports()).toEqual([expect.stringContaining('hot reload')]);
});

it.each([
  ['continues', 1],
  ['has finished', 0],
  ['has a closed client', 0],
])('a second candidate of this process, if the first %s, causes %i reports', async (state, count) => {
  const old = fixture.client({ timeoutMs: TIMEOUT_MS });
  const [first, second] = [leaderTerms(old, '/a'), leaderTerms(client, '/a', waiting())];
  await first.next();
  const term = second.next();
  await untilEntries('/a', 2);
  if (state === 'has finished') await first.return();
  if (state === 'has a closed client') {
    abandonHandles(old);
    await old.close();
  }
  expect(await reports()).toHaveLength(count);
  await Promise.all([first.return(), term, second.return()]);
});
