import type { Stat } from '@zkl/wire';
import { lockEntryOf, parseSemaphoreNote, SEMAPHORE_NOTE_BYTES_MAX, type SemaphoreNote } from '@zkl/wire/internal';
import { isAssignment, WORKERS } from '../partition-assignment-mark.ts';
import { ELECTION_MARK } from '../election-parent-marker.ts';
import type { ExistsAnswer, NodeAnswer, ReadError } from '../read-result-types.ts';
import { kindOfPrefix, PERMIT_KIND, PERMIT_WAITER_KIND, type LockKind } from './lock-kinds.ts';
import type { LockQueue } from './lock-queue.ts';

const KAZOO_LEASE_NAME = /^[\da-f]{32}$/;
const KAZOO_QUEUE = '-__lock__';
const SDK_QUEUE = '/queue';

/** The kind and the order of the ephemeral znode `name`, if it is a queue entry or a permit. */
export function classify(
  state: Znodes,
  parent: string,
  name: string,
): { readonly kind: LockKind; readonly sequence: number } | undefined {
  // A name of 32 hexadecimal digits could be anything, so also require kazoo's semaphore queue.
  if (KAZOO_LEASE_NAME.test(name) && statOf(state, parent + KAZOO_QUEUE)) return { kind: PERMIT_KIND, sequence: 0 };
  const entry = lockEntryOf(name, true);
  if (entry === undefined) return undefined;
  const isWaiter = parent.endsWith(SDK_QUEUE) && noteOf(state, `${parent}/${name}`) !== undefined;
  const kind = isWaiter ? PERMIT_WAITER_KIND : kindOfPrefix(entry.prefix);
  return { kind, sequence: kind === PERMIT_KIND ? 0 : entry.number };
}

/** A semaphore consists of two znodes: the parent of its permits, and the queue of its waiters. */
export interface SemaphorePaths {
  readonly path: string;
  readonly permits: string;
  readonly queue: string;
}

/** The suffixes of the two znodes after the semaphore's path, in the SDK, Curator and kazoo. */
const SEMAPHORE_LAYOUTS: readonly Omit<SemaphorePaths, 'path'>[] = [
  { permits: '/permits', queue: SDK_QUEUE },
  { permits: '/leases', queue: '/locks' },
  { permits: '', queue: KAZOO_QUEUE },
];

/**
 * The semaphore whose permits or waiters these entries are, if any. The name of their parent is not
 * enough, because an application may call a lock `queue` or `locks`.
 */
export function semaphoreOf(entries: LockQueue, hasPermits: (path: string) => boolean): SemaphorePaths | undefined {
  const { path } = entries;
  const part = entries.hasPermits ? 'permits' : 'queue';
  const layout = SEMAPHORE_LAYOUTS.find((each) => path.endsWith(each[part]));
  if (layout === undefined) return undefined;
  const base = path.slice(0, path.length - layout[part].length);
  const semaphore = { path: base || '/', permits: base + layout.permits, queue: base + layout.queue };
  const isKnown = layout.queue === KAZOO_QUEUE || entries.kinds.includes(PERMIT_WAITER_KIND);
  return isKnown || hasPermits(semaphore.permits) ? semaphore : undefined;
}

/** Whether the listing's filter `contains` selects a lock. It ignores case. */
export function matchesFilter(path: string, contains: string): boolean {
  return contains === '' || `${path}/`.toLowerCase().includes(contains.toLowerCase());
}

/** The data that the SDK gives the queue of the instances of a scheduled job. */
export const SCHEDULE_MARK = 'schedule';
/** The name of the child of a job that has {@link SCHEDULE_MARK}. */
export const JOB_QUEUE = 'runners';

interface Znodes {
  exists(path: string): ExistsAnswer | ReadError;
  get(path: string): NodeAnswer | ReadError;
}

/** Whether a lock is known to be a leader election: one of the SDK, or Curator's leader latch. */
export function isElection(
  state: Znodes,
  { path, holders }: { readonly path: string; readonly holders: readonly { readonly path: string }[] },
): boolean {
  return /latch-\d{10}$/.test(holders[0]?.path ?? '') || hasMark(state, path, ELECTION_MARK);
}

/** Whether the entries under `path` are the instances of a scheduled job. */
export function isJobQueue(state: Znodes, path: string): boolean {
  return path.endsWith(`/${JOB_QUEUE}`) && hasMark(state, path, SCHEDULE_MARK);
}

/** Whether a container's value is the SDK's own, which is meant to be deleted with it. */
export function hasRecipeValue(state: Znodes, path: string): boolean {
  if (hasMark(state, path, ELECTION_MARK) || isJobQueue(state, path)) return true;
  const workers = path.endsWith(`/${WORKERS}`) ? state.get(path) : undefined;
  return workers?.kind === 'node' && isAssignment(workers.data);
}

/** What the entry at `path` says about its session, if that waits for a permit. */
export function noteOf(state: Znodes, path: string): SemaphoreNote | undefined {
  const znode = (statOf(state, path)?.dataLength ?? Infinity) <= SEMAPHORE_NOTE_BYTES_MAX ? state.get(path) : undefined;
  return znode?.kind === 'node' ? parseSemaphoreNote(String.fromCharCode(...(znode.data ?? []))) : undefined;
}

function statOf(state: Znodes, path: string): Stat | undefined {
  const found = state.exists(path);
  return found.kind === 'exists' ? found.stat : undefined;
}

function hasMark(state: Znodes, path: string, mark: string): boolean {
  // Read the data only where it can matter: it may be large, and reading copies it.
  const znode = statOf(state, path)?.dataLength === mark.length ? state.get(path) : undefined;
  return znode?.kind === 'node' && String.fromCharCode(...(znode.data ?? [])) === mark;
}
