import type { ListLocksOptions, LockEntry, LockInfo } from '@zkl/client-sdk/inspect';
import { expect, it } from 'vitest';
import { foldGroups, readLocks, type LockView } from './read-locks.ts';

const SILENT = 99;

function lock(path: string, holder: number, ...waiters: number[]): LockInfo {
  const entry = (id: number) =>
    ({ sessionId: BigInt(id), createdAtMs: 0, session: { silent: id === SILENT, timeoutMs: 4_000 } }) as LockEntry;
  return { path, holders: [entry(holder)], waiters: waiters.map(entry), holderCount: 1, waiterCount: waiters.length };
}

/** A server that examines at most `workMax` locks in one call. */
function serverOf(locks: readonly LockInfo[], workMax = Infinity) {
  const server = {
    calls: 0,
    groupOf: (path: string) => (path.startsWith('/g/partitions/') ? '/g' : undefined),
    listLocks: async (root = '/', { cursor, pageSize = 50, contended, contains = '' }: ListLocksOptions = {}) => {
      server.calls += 1;
      const all = locks.filter(({ path }) => path.startsWith(root));
      const found: LockInfo[] = [];
      let at = Number(cursor ?? 0);
      for (const end = Math.min(all.length, at + workMax); at < end && found.length < pageSize; at++) {
        if (all[at]!.path.includes(contains) && (!contended || all[at]!.waiterCount > 0)) found.push(all[at]!);
      }
      return { locks: found, next: at < all.length ? String(at) : undefined };
    },
  };
  return server;
}

const idle = (count: number) => Array.from({ length: count }, (_, n) => lock(`/a/${String(n).padStart(4, '0')}`, 1));
const summary = ({ rows }: LockView) => rows.map((row) => [row.lock.path, row.problem, row.waitsFor].join(' ').trim());
const CYCLE = [lock('/z/1', 2, 3), lock('/z/2', 3, 2)];

it('sorts deadlocks, silent holders and contended locks first, with one call if all fit', async () => {
  const server = serverOf([lock('/a', 1), lock('/b', 1, 4), lock('/c', SILENT), ...CYCLE]);
  const view = await readLocks(server, { roots: ['/'] });
  expect(summary(view)).toEqual(['/z/1 deadlock /z/2', '/z/2 deadlock /z/1', '/c silent', '/b', '/a']);
  expect([server.calls, view.isComplete, view.isFullyExamined]).toEqual([1, true, true]);
});

it("calls a handover stuck after its holder's session timeout, and keeps it in its group", async () => {
  const server = serverOf([lock('/a', 1, 2), lock('/g/partitions/0', 1), lock('/g/partitions/1', 1, 2)]);
  const at = (nowMs: number) => readLocks(server, { roots: ['/'], nowMs });
  expect(summary(await at(4_000))).toEqual(['/a', '/g/partitions/1', '/g/partitions/0']);
  const late = await at(4_001);
  expect(summary(late)).toEqual(['/g/partitions/1 stuck', '/a', '/g/partitions/0']);
  const items = await foldGroups(server, late, { roots: ['/'] });
  expect(items).toMatchObject([
    { group: '/g', rows: { length: 2 }, partitions: { length: 2 } },
    { lock: { path: '/a' } },
  ]);
  expect(server.calls).toBe(2);
});

it.each([
  ['only locks with waiters', { contended: true }, 1, 4_096],
  ['a filter', { contains: 'partitions/4095' }, 1, 4_096],
  ['a page', {}, 1_451, 4_096],
  ['a caller who may read one partition', { roots: ['/g/partitions/4095'], contended: true }, 1, 1],
])('counts all readable partitions of a group, for %s', async (_, filter, listed, counted) => {
  const others = Array.from({ length: 4_095 }, (_, n) => lock(`/g/partitions/${n}`, 1));
  const server = serverOf([...others, lock('/g/partitions/4095', 1, 2)]);
  const query = { roots: ['/'], ...filter };
  const items = await foldGroups(server, await readLocks(server, query), query);
  expect(items).toMatchObject([{ rows: { length: listed }, partitions: { length: counted } }]);
});

it('moves the locks with waiters to the first page, although they sort last', async () => {
  const server = serverOf([...idle(51), lock('/a/y', 1, 4), ...CYCLE]);
  const view = await readLocks(server, { roots: ['/'] });
  expect(summary(view).slice(0, 4)).toEqual(['/z/1 deadlock /z/2', '/z/2 deadlock /z/1', '/a/y', '/a/0000']);
  expect([view.rows.length, view.isComplete, view.contendedCount]).toEqual([53, false, 3]);
  expect(summary(await readLocks(server, { roots: ['/'], from: view.next }))).toEqual(['/a/0050']);
  expect(summary(await readLocks(server, { roots: ['/'], contains: '/a' })).slice(0, 2)).toEqual(['/a/y', '/a/0000']);
});

it('reports a deadlock of which the filter matches only one lock', async () => {
  const view = await readLocks(serverOf(CYCLE), { roots: ['/'], contains: '1' });
  expect(summary(view)).toEqual(['/z/1 deadlock /z/2']);
});

it('pages through several roots without a gap', async () => {
  const locks = [...idle(70), lock('/b/1', 1), lock('/c/1', 1)];
  const [server, roots] = [serverOf(locks, 20), ['/a', '/b', '/c']];
  const first = await readLocks(server, { roots });
  const second = await readLocks(server, { roots, from: first.next });
  expect([...summary(first), ...summary(second)]).toEqual(locks.map(({ path }) => path));
  expect(second.next).toBeUndefined();
});

it('limits the calls of one poll, and says that it has not examined everything', async () => {
  const server = serverOf([...idle(1_000), ...CYCLE], 10);
  const view = await readLocks(server, { roots: ['/'], contains: 'z' });
  expect(view).toMatchObject({ rows: [], next: { cursor: '80' }, isFullyExamined: false });
  expect(server.calls).toBe(16);
});

it('takes the silence of a lease for no problem', async () => {
  const held = lock('/lease', SILENT);
  const holders = held.holders.map((entry) => ({ ...entry, session: { ...entry.session!, isLease: true as const } }));
  expect(summary(await readLocks(serverOf([{ ...held, holders }]), { roots: ['/'] }))).toEqual(['/lease']);
});

it('takes a silent waiter for a problem of a semaphore, but not of a lock', async () => {
  const waiters = lock('/s', 1, SILENT).waiters.map((entry) => ({ ...entry, mode: 'permit' as const }));
  const server = serverOf([
    lock('/a', 1, SILENT),
    { path: '/s', holders: [], holderCount: 0, waiters, waiterCount: 1 },
  ]);
  expect(summary(await readLocks(server, { roots: ['/'] }))).toEqual(['/s silent', '/a']);
});

it('shows the deadlocks of functions by what they wait for, also in one semaphore', async () => {
  const waiting = (path: string, mode: LockEntry['mode'], ...waitsFor: string[]): LockInfo => {
    const { holders, ...rest } = lock(path, 1, 1);
    return { ...rest, holders: [{ ...holders[0]!, mode, waitsFor }] };
  };
  const cycle = [waiting('/a', 'exclusive', '/c'), waiting('/b', 'exclusive', '/a'), waiting('/c', 'exclusive', '/b')];
  const server = serverOf([...cycle, waiting('/limit', 'permit', '/limit'), waiting('/queued', 'exclusive')]);
  expect(summary(await readLocks(server, { roots: ['/'] }))).toEqual([
    ...['/a deadlock /c', '/b deadlock /a', '/c deadlock /b'],
    ...['/limit deadlock /limit', '/queued'],
  ]);
});
