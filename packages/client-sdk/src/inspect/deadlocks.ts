import type { LockEntry, LockInfo } from './session-types.ts';

type Holder = Pick<LockEntry, 'sessionId' | 'mode' | 'waitsFor'>;

/** What the wait-for graph needs of a lock. */
interface Queue {
  readonly path: string;
  readonly holders: readonly Holder[];
  readonly waiters: readonly { readonly sessionId: bigint; readonly path: string }[];
  readonly isElection?: boolean | undefined;
  readonly limit?: number | undefined;
}

/** The lock of one slot of a `runOnce` job: `<path>/<key>/running-<slot>`. */
const JOB_SLOT = /[^/]\/running-[^/]*$/;
/** The entry of a consumer of a `Queue`. The first one waits for an item, and never for a lock. */
const CONSUMER = /[^/]\/takers\/lock-\d+$/;
/** A semaphore that has granted a permit within this time is busy, not stuck. */
const BUSY_MS = 10_000;

/**
 * Finds groups of locks that may be deadlocked: a holder of each lock waits for another lock of the
 * group. A function waits for the locks in its `waitsFor`, and any other holder for all that its
 * session waits for. This is a suspicion, because a function may not await its call, and a session
 * may run independent tasks. Only the listed entries are considered.
 *
 * Waiting for a job, a leadership or an item of a queue does not count: every instance does so
 * while it has others. Neither does a semaphore that is paused, has just granted a permit, or has a
 * holder that can finish.
 *
 * @returns The groups. In a simple cycle, the holder of each lock waits for the next one, and the
 *   holder of the last waits for the first. A group of one is a semaphore whose holders all wait
 *   for further permits.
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
  // A function is a vertex of its own. All other holders of a session are one.
  type Vertex = Lock | Holder | bigint;
  const isLock = (vertex: Vertex): vertex is Lock => typeof vertex !== 'bigint' && 'holders' in vertex;
  // Calls that wait for a paused semaphore wait for an operator.
  const contended = withoutStandbys(locks).filter(({ limit }) => limit !== 0);
  const byPath = new Map(contended.map((lock) => [lock.path, lock]));
  const edges = new Map<Vertex, Vertex[]>();
  for (const lock of contended) {
    for (const { sessionId } of lock.waiters) append(edges, sessionId, lock);
    for (const holder of lock.holders) {
      append(edges, lock, holder.waitsFor === undefined ? holder.sessionId : holder);
      for (const path of holder.waitsFor ?? []) if (byPath.has(path)) append(edges, holder, byPath.get(path)!);
    }
  }
  removeUnblocked(edges, (vertex) => isLock(vertex) && isSemaphore(vertex));
  return stronglyConnected<Vertex>(contended, (vertex) => edges.get(vertex) ?? []).flatMap((component) => {
    const group = component.filter(isLock);
    const holders = component.filter((vertex) => !isLock(vertex));
    // A session that only queues behind itself is a process with several tasks.
    const isCycle =
      group.length > 1
        ? holders.length > 1
        : holders.some((holder) => typeof holder !== 'bigint') && group.some(isSemaphore);
    return isCycle ? [group] : [];
  });
}

function isSemaphore({ holders }: Queue): boolean {
  return holders[0]?.mode === 'permit';
}

function append<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  if (lists.get(key)?.push(value) === undefined) lists.set(key, [value]);
}

/**
 * Removes the edges of each vertex whose wait will end: those to vertices without edges do.
 *
 * @param needsOne - Whether one such edge is enough for a vertex, instead of all.
 */
function removeUnblocked<T>(edges: Map<T, T[]>, needsOne: (vertex: T) => boolean): void {
  const predecessors = new Map<T, T[]>();
  const needed = new Map<T, number>();
  for (const [vertex, successors] of edges) {
    needed.set(vertex, needsOne(vertex) ? 1 : successors.length);
    for (const successor of successors) append(predecessors, successor, vertex);
  }
  const unblocked = [...predecessors.keys()].filter((vertex) => !edges.has(vertex));
  for (const vertex of unblocked) {
    for (const waiting of predecessors.get(vertex) ?? []) {
      needed.set(waiting, needed.get(waiting)! - 1);
      if (needed.get(waiting) === 0 && edges.delete(waiting)) unblocked.push(waiting);
    }
  }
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
