import { lockEntryOf } from '@zkl/wire/internal';
import { isAssignment, WORKERS } from '../assignment-mark.js';
import { ELECTION_MARK } from '../election-mark.js';
import type { ExistsAnswer, NodeAnswer, ReadError } from '../reads.js';
import { kindOfPrefix, PERMIT_KIND, type LockKind } from './lock-kinds.js';

const KAZOO_LEASE_NAME = /^[\da-f]{32}$/;
const KAZOO_QUEUE = '-__lock__';

/** The kind and the order of the ephemeral znode `name`, if it is a queue entry or a permit. */
export function classify(
  parent: string,
  name: string,
  exists: (path: string) => boolean,
): { readonly kind: LockKind; readonly sequence: number } | undefined {
  // A name of 32 hexadecimal digits could be anything, so also require kazoo's semaphore queue.
  if (KAZOO_LEASE_NAME.test(name) && exists(parent + KAZOO_QUEUE)) return { kind: PERMIT_KIND, sequence: 0 };
  const entry = lockEntryOf(name, true);
  if (entry === undefined) return undefined;
  const kind = kindOfPrefix(entry.prefix);
  return { kind, sequence: kind === PERMIT_KIND ? 0 : entry.number };
}

/**
 * A semaphore consists of two znodes: the parent of its permits, and a lock for which its waiters
 * queue. These are their suffixes after the semaphore's path, in the SDK, Curator and kazoo.
 */
export const SEMAPHORE_LAYOUTS: readonly { readonly permits: string; readonly queue: string }[] = [
  { permits: '/permits', queue: '/queue' },
  { permits: '/leases', queue: '/locks' },
  { permits: '', queue: KAZOO_QUEUE },
];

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

function hasMark(state: Znodes, path: string, mark: string): boolean {
  const found = state.exists(path);
  // Read a parent's data only where it can matter: it may be large, and reading copies it.
  const parent = found.kind === 'exists' && found.stat?.dataLength === mark.length ? state.get(path) : undefined;
  return parent?.kind === 'node' && String.fromCharCode(...(parent.data ?? [])) === mark;
}
