/** Reads the locks that the page shows, and puts those that need attention first. */
import { findDeadlocks, type Inspector, type ListLocksOptions, type LockInfo } from '@zkl/client-sdk/inspect';

/** The number of rows. The partitions of a group are one row, and are read in larger pages. */
const PAGE_SIZE = 50;
const PARTITIONS_PAGE_SIZE = 200;
/** A response may be empty although more follow. This limits the calls per root and poll. */
const CALLS_MAX = 8;

/** A position in the locks of several subtrees. */
export interface LockCursor {
  readonly rootIndex: number;
  readonly cursor: string | undefined;
}

export interface LockQuery extends Pick<ListLocksOptions, 'contended' | 'contains' | 'signal'> {
  /** The subtrees that the caller may read. */
  readonly roots: readonly string[];
  readonly from?: LockCursor | undefined;
}

export interface LockRow {
  readonly lock: LockInfo;
  readonly problem: 'deadlock' | 'silent' | undefined;
  /** In a deadlock: a lock of the cycle that a holder of this one waits for. */
  readonly waitsFor: string | undefined;
}

export interface LockView {
  readonly rows: readonly LockRow[];
  readonly next: LockCursor | undefined;
  /** True if `rows` has every lock that the caller may read. */
  readonly isComplete: boolean;
  /** False if there are more locks with waiters than were examined for deadlocks. */
  readonly isFullyExamined: boolean;
}

type Source = Pick<Inspector, 'listLocks'>;

/** Reads one page. If it does not have all locks, those with waiters are read too. */
export async function readLocks(source: Source, query: LockQuery): Promise<LockView> {
  const { locks, next } = await readPage(source, query);
  const isFirstOfAll = query.from === undefined && !query.contains;
  const hasAllContended = isFirstOfAll && next === undefined;
  const contended = hasAllContended
    ? { locks: [], next: undefined }
    : await readPage(source, { roots: query.roots, signal: query.signal, contended: true });
  const known = new Map([...contended.locks, ...locks].map((lock) => [lock.path, lock]));
  const listed = new Set(locks);
  const rows = diagnose([...known.values()]).filter(
    ({ lock, problem }) => listed.has(lock) || (isFirstOfAll && problem),
  );
  return { rows, next, isComplete: hasAllContended && !query.contended, isFullyExamined: contended.next === undefined };
}

/** The path of the group of workers, if this is the lock of one of its partitions. */
export function groupOf(path: string): string | undefined {
  return /^(.+)\/partitions\/[^/]+$/.exec(path)?.[1];
}

/** The rows of a group's partitions. */
export interface GroupRow {
  readonly group: string;
  readonly rows: LockRow[];
}

/** Puts the partitions of each group into one row, except those that need attention. */
export function foldGroups(rows: readonly LockRow[]): (LockRow | GroupRow)[] {
  const groups = new Map<string, GroupRow>();
  return rows.flatMap((row): (LockRow | GroupRow)[] => {
    const group = row.problem === undefined ? groupOf(row.lock.path) : undefined;
    if (group === undefined) return [row];
    if (groups.get(group)?.rows.push(row)) return [];
    const folded = { group, rows: [row] };
    groups.set(group, folded);
    return [folded];
  });
}

async function readPage(source: Source, { roots, from, ...options }: LockQuery) {
  const locks: LockInfo[] = [];
  let { rootIndex, cursor } = from ?? { rootIndex: 0, cursor: undefined };
  const rows = new Set<string>();
  for (let calls = 0; rootIndex < roots.length && rows.size < PAGE_SIZE && calls < CALLS_MAX;) {
    const pageSize = groupOf(locks.at(-1)?.path ?? '') === undefined ? PAGE_SIZE - rows.size : PARTITIONS_PAGE_SIZE;
    const page = await source.listLocks(roots[rootIndex], { ...options, cursor, pageSize });
    locks.push(...page.locks);
    for (const { path } of page.locks) rows.add(groupOf(path) ?? path);
    cursor = page.next;
    if (cursor === undefined) rootIndex += 1;
    else calls += 1;
  }
  return { locks, next: rootIndex < roots.length ? { rootIndex, cursor } : undefined };
}

function diagnose(locks: readonly LockInfo[]): LockRow[] {
  const cycles = new Map(findDeadlocks(locks).flatMap((cycle) => cycle.map((lock) => [lock, cycle] as const)));
  const rows = locks.map((lock): LockRow => {
    const isHolder = (id: bigint): boolean => lock.holders.some(({ sessionId }) => sessionId === id);
    const awaited = cycles
      .get(lock)
      ?.find((other) => other !== lock && other.waiters.some((w) => isHolder(w.sessionId)));
    const isSilent = lock.holders.some(({ session }) => session?.silent === true || session?.ending === true);
    return { lock, problem: awaited ? 'deadlock' : isSilent ? 'silent' : undefined, waitsFor: awaited?.path };
  });
  const rank = ({ lock, problem }: LockRow): number =>
    problem === 'deadlock' ? 0 : problem === 'silent' ? 1 : lock.waiterCount > 0 ? 2 : 3;
  return rows.sort((a, b) => rank(a) - rank(b) || (a.lock.path < b.lock.path ? -1 : 1));
}
