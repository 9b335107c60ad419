import type { LockEntry, LockInfo } from './session-types.js';

/** What the wait-for graph needs of a lock. */
interface Queue {
  readonly path: string;
  readonly holders: readonly { readonly sessionId: bigint }[];
  readonly waiters: readonly { readonly sessionId: bigint; readonly path: string }[];
  readonly isElection?: boolean | undefined;
}

/** The lock of one slot of a `runOnce` job: `<path>/<key>/running-<slot>`. */
const JOB_SLOT = /[^/]\/running-[^/]*$/;
/** The entry of a consumer of a `Queue`. The first one waits for an item, and never for a lock. */
const CONSUMER = /[^/]\/takers\/lock-\d+$/;
/** A semaphore that has granted a permit within this time is busy, not stuck. */
const BUSY_MS = 10_000;

/**
 * Finds groups of locks that may be deadlocked: a holder of each lock waits for another lock of the
 * group. This is a suspicion, because one session may run several independent tasks, and a
 * semaphore may have other holders that will release it. Only the listed entries are considered.
 * Waiting for a job, a leadership or an item of a queue does not count: every instance does so
 * while it has others. Neither does a semaphore that has just granted a permit.
 *
 * @returns The groups, each with at least two locks. In a simple cycle, the holder of each lock
 *   waits for the next one, and the holder of the last waits for the first.
 */
export function findDeadlocks(locks: readonly LockInfo[]): LockInfo[][] {
  const isJustGranted = ({ mode, createdAtMs }: LockEntry): boolean =>
    mode === 'permit' && Date.now() - createdAtMs < BUSY_MS;
  return findCycles(locks.filter(({ holders }) => !holders.some(isJustGranted)));
}

/** The locks that have waiters, except those at which healthy clients wait without a limit. */
export function withoutStandbys<Lock extends Queue>(locks: readonly Lock[]): Lock[] {
  const contended = locks.filter(({ waiters, isElection }) => waiters.length > 0 && !isElection);
  const parentOf = ({ path }: Lock): string => path.slice(0, path.lastIndexOf('/'));
  const locksBelow = new Map<string, number>();
  for (const parent of contended.map(parentOf)) locksBelow.set(parent, (locksBelow.get(parent) ?? 0) + 1);
  // A `Queue` has only one lock, so one with a sibling is the application's own.
  const isOfQueue = (lock: Lock): boolean =>
    locksBelow.get(parentOf(lock)) === 1 && lock.waiters.every(({ path }) => CONSUMER.test(path));
  return contended.filter((lock) => !JOB_SLOT.test(lock.path) && !isOfQueue(lock));
}

/** {@link findDeadlocks} for the server, which has its own type of lock. */
export function findCycles<Lock extends Queue>(locks: readonly Lock[]): Lock[][] {
  type Vertex = Lock | bigint;
  const waitsFor = new Map<bigint, Lock[]>();
  for (const lock of withoutStandbys(locks)) {
    for (const { sessionId } of lock.waiters) {
      if (waitsFor.get(sessionId)?.push(lock) === undefined) waitsFor.set(sessionId, [lock]);
    }
  }
  const successors = (vertex: Vertex): readonly Vertex[] =>
    typeof vertex === 'bigint' ? (waitsFor.get(vertex) ?? []) : vertex.holders.map(({ sessionId }) => sessionId);
  return stronglyConnected<Vertex>(locks, successors).flatMap((component) => {
    const group = component.filter((vertex): vertex is Lock => typeof vertex !== 'bigint');
    // A session that only queues behind itself is a process with several tasks.
    return group.length > 1 && component.length - group.length > 1 ? [group] : [];
  });
}

/** Tarjan's algorithm, without recursion, because a chain of waiters can be long. */
function stronglyConnected<T>(roots: readonly T[], successors: (vertex: T) => readonly T[]): T[][] {
  const components: T[][] = [];
  const open: T[] = [];
  /** The position in `open`, or Infinity once the vertex belongs to a component. */
  const positions = new Map<T, number>();
  const visit = (vertex: T): { position: number; lowest: number; next: Iterator<T> } => {
    const position = open.push(vertex) - 1;
    positions.set(vertex, position);
    return { position, lowest: position, next: successors(vertex).values() };
  };
  for (const root of roots) {
    const stack = positions.has(root) ? [] : [visit(root)];
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.next.next();
      if (next.done !== true) {
        const position = positions.get(next.value);
        if (position === undefined) stack.push(visit(next.value));
        else top.lowest = Math.min(top.lowest, position);
        continue;
      }
      stack.pop();
      const parent = stack.at(-1);
      if (parent !== undefined) parent.lowest = Math.min(parent.lowest, top.lowest);
      if (top.lowest < top.position) continue;
      const component = open.splice(top.position);
      for (const vertex of component) positions.set(vertex, Infinity);
      components.push(component);
    }
  }
  return components;
}
