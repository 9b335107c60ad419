/** Reads the locks that the page shows, and puts those that need attention first. */
import { findDeadlocks, type Inspector, type ListLocksOptions, type LockInfo } from '@zkl/client-sdk/inspect';
import { withAllHolders } from '../../status/deadlocks.ts';
import { isWithin } from '../znode-paths.ts';
import { isExpiring } from '../sessions/group-sessions.ts';

/** The number of rows. The partitions of a group are one row, and are read in larger pages. */
const PAGE_SIZE = 50;
const PARTITIONS_PAGE_SIZE = 200;
/** A response may be empty although more follow. This limits the calls per root and poll. */
const CALLS_MAX = 8;
/** Enough for the largest group, which has 4,096 partitions. */
const GROUP_CALLS_MAX = 32;
/** The SDK's default, assumed for sessions that the caller may not observe. */
const SESSION_TIMEOUT_MS = 10_000;

/** A position in the locks of several subtrees. */
export interface LockCursor {
  readonly rootIndex: number;
  readonly cursor: string | undefined;
}

export interface LockQuery extends Pick<ListLocksOptions, 'contended' | 'contains' | 'signal'> {
  /** The subtrees that the caller may read. */
  readonly roots: readonly string[];
  readonly from?: LockCursor | undefined;
  /** The time on the servers' clock. Without it, no handover counts as stuck. */
  readonly nowMs?: number | undefined;
}

/** From the most urgent to the least. */
const PROBLEMS = ['deadlock', 'conflict', 'silent', 'stuck'] as const;

export interface LockRow {
  readonly lock: LockInfo;
  /** The path of the group of workers, if the lock is one of its partitions. */
  readonly group: string | undefined;
  readonly problem: (typeof PROBLEMS)[number] | undefined;
  /** In a deadlock: a lock of the cycle that a holder of this one waits for. */
  readonly waitsFor: string | undefined;
}

export interface LockView {
  readonly rows: readonly LockRow[];
  readonly next: LockCursor | undefined;
  /** True if `rows` has every lock that the caller may read. */
  readonly isComplete: boolean;
  /** The number of examined locks that have waiters and match the filter, on any page. */
  readonly contendedCount: number;
  /** False if there are more locks with waiters than were examined for deadlocks. */
  readonly isFullyExamined: boolean;
}

export interface LockSource extends Pick<Inspector, 'listLocks'> {
  /** The path of the group of workers, if this lock was listed, and is one of its partitions. */
  groupOf(path: string): string | undefined;
}

/** Reads one page. If it does not have all locks, those with waiters move to the first page. */
export async function readLocks(source: LockSource, { nowMs, ...query }: LockQuery): Promise<LockView> {
  const { locks, next } = await readPage(source, query);
  const isFirst = query.from === undefined;
  const hasAllContended = isFirst && !query.contains && next === undefined;
  const contended = hasAllContended
    ? { locks, next }
    : await readPage(source, { roots: query.roots, signal: query.signal, contended: true });
  const known = new Map([...contended.locks, ...locks].map((lock) => [lock.path, lock]));
  const listed = new Set(locks.map(({ path }) => path));
  const text = query.contains?.toLowerCase() ?? '';
  const moved = new Set(
    contended.locks.flatMap(({ path, waiterCount }) =>
      waiterCount > 0 && path.toLowerCase().includes(text) ? path : [],
    ),
  );
  const rows = diagnose(source, await withAllHolders(source, [...known.values()], query.signal), nowMs).filter(
    ({ lock: { path } }) => (moved.has(path) ? isFirst : listed.has(path)),
  );
  const isComplete = hasAllContended && !query.contended;
  return { rows, next, isComplete, contendedCount: moved.size, isFullyExamined: contended.next === undefined };
}

/** A group of workers. */
export interface GroupRow {
  readonly group: string;
  /** The partitions that the view lists in this row. */
  readonly rows: LockRow[];
  /** All partitions that the caller may read, whatever the filter and the page. */
  partitions: readonly LockRow[];
}

/**
 * Puts the partitions of each group into one row, except those with a deadlock or a silent holder.
 * If the view may lack some partitions of a group, they are read again for the row's totals.
 */
export async function foldGroups(
  source: LockSource,
  view: LockView,
  { roots, nowMs, signal }: LockQuery,
): Promise<(LockRow | GroupRow)[]> {
  const groups = new Map<string, GroupRow>();
  const items = view.rows.flatMap((row): (LockRow | GroupRow)[] => {
    const group = row.problem === undefined || row.problem === 'stuck' ? row.group : undefined;
    if (group === undefined) return [row];
    if (groups.get(group)?.rows.push(row)) return [];
    const folded = { group, rows: [row], partitions: [] };
    groups.set(group, folded);
    return [folded];
  });
  for (const folded of groups.values()) {
    const parent = `${folded.group}/partitions`;
    const readable = roots.some((root) => isWithin(parent, root))
      ? [parent]
      : roots.filter((root) => isWithin(root, parent));
    const page = view.isComplete ? undefined : await readPage(source, { roots: readable, signal }, GROUP_CALLS_MAX);
    const rows = page === undefined ? view.rows : diagnose(source, page.locks, nowMs);
    folded.partitions = rows.filter(({ group }) => group === folded.group);
  }
  return items;
}

async function readPage(source: LockSource, { roots, from, ...options }: LockQuery, callsMax = CALLS_MAX) {
  const locks: LockInfo[] = [];
  let { rootIndex, cursor } = from ?? { rootIndex: 0, cursor: undefined };
  const rows = new Set<string>();
  for (let calls = 0; rootIndex < roots.length && rows.size < PAGE_SIZE && calls < callsMax;) {
    const pageSize =
      source.groupOf(locks.at(-1)?.path ?? '') === undefined ? PAGE_SIZE - rows.size : PARTITIONS_PAGE_SIZE;
    const page = await source.listLocks(roots[rootIndex], { ...options, cursor, pageSize });
    locks.push(...page.locks);
    for (const { path } of page.locks) rows.add(source.groupOf(path) ?? path);
    cursor = page.next;
    if (cursor === undefined) rootIndex += 1;
    else calls += 1;
  }
  return { locks, next: rootIndex < roots.length ? { rootIndex, cursor } : undefined };
}

/**
 * A worker waits only for a partition that is assigned to it. The previous owner's client warns if
 * its handler has not stopped within one session timeout, and this applies the same limit.
 */
function isStuckHandover({ holders: [holder], waiters: [waiter] }: LockInfo, nowMs: number | undefined): boolean {
  if (nowMs === undefined || waiter === undefined) return false;
  return nowMs - waiter.createdAtMs > (holder?.session?.timeoutMs ?? SESSION_TIMEOUT_MS);
}

function diagnose(source: LockSource, locks: readonly LockInfo[], nowMs: number | undefined): LockRow[] {
  const cycles = new Map(findDeadlocks(locks).flatMap((cycle) => cycle.map((lock) => [lock, cycle] as const)));
  const rows = locks.map((lock): LockRow => {
    const isAwaited = (other: LockInfo): boolean =>
      lock.holders.some(
        ({ sessionId, waitsFor }) =>
          waitsFor?.includes(other.path) ?? other.waiters.some((waiter) => waiter.sessionId === sessionId),
      );
    const cycle = cycles.get(lock);
    const awaited = cycle?.find((other) => (other !== lock || cycle.length === 1) && isAwaited(other));
    // A semaphore keeps a free permit for a waiter, also for one that has died.
    const blockers = [...lock.holders, ...lock.waiters.filter(({ mode }) => mode === 'permit')];
    const isSilent = blockers.some(({ session }) => session !== undefined && isExpiring(session));
    const group = source.groupOf(lock.path);
    const has = {
      conflict: lock.conflictingKinds !== undefined,
      deadlock: awaited !== undefined,
      silent: isSilent,
      stuck: group !== undefined && isStuckHandover(lock, nowMs),
    };
    return { lock, group, problem: PROBLEMS.find((problem) => has[problem]), waitsFor: awaited?.path };
  });
  const rank = ({ lock, problem }: LockRow): number =>
    problem ? PROBLEMS.indexOf(problem) : PROBLEMS.length + (lock.waiterCount > 0 ? 0 : 1);
  return rows.sort((a, b) => rank(a) - rank(b) || (a.lock.path < b.lock.path ? -1 : 1));
}
