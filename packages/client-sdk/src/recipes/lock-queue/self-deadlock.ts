/**
 * A task that waits for a lock that it holds hangs, and so does the new code after a hot reload if
 * the old code keeps its lock. This file reports both, for every kind of lock.
 *
 * A holder that is a function has an async context, which tells whether the waiter is inside it. A
 * handle has none, so any later waiter of its client may be the task that holds it.
 *
 * Whether a `withPermit` inside another is stuck depends on what all other holders do, so that case
 * is left to `nested-waits.ts`.
 */
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';
import { dispose } from '../../base/signals/join-signals.ts';
import type { Session } from '../../client/api/session.ts';
import { RELEASE } from '../../client/internals.ts';
import type { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { enclosingTasks, isRunning, type Task } from '../../engine/work/async-task-context.ts';
import { internalsOf } from '../internal/internals-of.ts';

/** Whether the application holds a lock for the time of a function, or until it calls `release`. */
export type HolderKind = 'function' | 'handle';

interface User {
  /** Identifies the client, which shares it with its sessions. */
  readonly diagnostics: Diagnostics;
  readonly sessionId: bigint;
  /** Its position among the holders and waiters of the lock. */
  readonly order: number;
}

interface Holder extends User {
  readonly kind: HolderKind;
  isReported: boolean;
}

interface Waiter extends User {
  /** The enclosing function that holds this lock. */
  readonly task: Task | undefined;
  /** How many holders it takes to block it. */
  readonly permits: number;
  readonly isStuck: IsStuck | undefined;
}

/** Only for a semaphore: whether its holders in all processes wait for further permits. */
type IsStuck = () => Promise<boolean>;

/** What a wait for a semaphore adds to one for a lock. */
type PermitWait = Partial<Pick<Waiter, 'permits' | 'isStuck'> & { readonly holder: HolderKind }>;

/** The holders and waiters of one lock in this process. */
class LocalLock {
  readonly #holders = new Set<Holder>();
  /** The `order` of the last holder, which may have left. */
  #newestHolder = -1;
  #waiters: Set<Waiter> | undefined;
  readonly #path: string;
  readonly #onUnused: () => void;
  #joined = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(path: string, onUnused: () => void) {
    this.#path = path;
    this.#onUnused = onUnused;
  }

  hold(diagnostics: Diagnostics, kind: HolderKind, sessionId: bigint): () => void {
    this.#newestHolder = this.#joined;
    return this.#join(this.#holders, { diagnostics, sessionId, order: this.#joined, kind, isReported: false });
  }

  wait(diagnostics: Diagnostics, sessionId: bigint, { permits = 1, isStuck, holder }: PermitWait): () => void {
    const task = holder === 'function' ? undefined : enclosingTasks().find(({ path }) => path === this.#path);
    const waiter = { diagnostics, sessionId, order: this.#joined, task, permits, isStuck };
    return this.#join((this.#waiters ??= new Set()), waiter);
  }

  #join<T>(users: Set<T>, user: T): () => void {
    this.#joined += 1;
    users.add(user);
    this.#checkLater();
    return () => {
      users.delete(user);
      if (this.#waiters?.size) return;
      clearTimeout(this.#timer);
      this.#timer = undefined;
      if (this.#holders.size === 0) this.#onUnused();
    };
  }

  #checkLater(): void {
    if (this.#timer !== undefined || this.#holders.size === 0 || this.#waiters === undefined) return;
    const [first] = this.#waiters;
    const joined = this.#joined;
    this.#timer = first && backgroundTimeout(() => this.#check(joined), first.diagnostics.timeoutMs);
  }

  /** Considers the users that had joined when the timer started. */
  #check(joined: number): void {
    const holders = [...this.#holders].filter(({ order }) => order < joined);
    const asked = new Set<IsStuck>();
    // The holders of a busy semaphore have waiting calls too, but its permits change hands.
    const hasProgress = this.#newestHolder >= joined;
    for (const waiter of this.#waiters ?? []) {
      const own = waiter.order < joined ? holders.filter((holder) => mayBeOwn(holder, waiter)) : [];
      if (own.every(({ isReported }) => isReported)) continue;
      const { isStuck, sessionId } = waiter;
      if (own.length >= waiter.permits) this.#report(waiter, own);
      else if (isStuck && !hasProgress && !asked.has(isStuck) && own.some((holder) => holder.sessionId === sessionId)) {
        asked.add(isStuck);
        isStuck()
          .then((stuck) => stuck && this.#report(waiter, own))
          .catch(() => undefined);
      }
    }
    this.#timer = undefined;
    if (this.#joined > joined) this.#checkLater();
  }

  #report(waiter: Waiter, own: readonly Holder[]): void {
    for (const holder of own) holder.isReported = true;
    const cure = waiter.isStuck ? 'take all its permits in one call, as with { weight: 2 }' : 'release the lock first';
    const advice = own.some(({ diagnostics }) => diagnostics === waiter.diagnostics)
      ? `it holds that lock. If the task that waits is the holder, it waits for ever: ${cure}`
      : 'another of its clients holds that lock. After a hot reload, close the client of the old module';
    const fields = { event: 'waits_for_itself', path: this.#path } as const;
    waiter.diagnostics.report(fields, `This process waits for itself at ${this.#path}: ${advice}`);
  }
}

function mayBeOwn(holder: Holder, { diagnostics, order, task }: Waiter): boolean {
  if (holder.diagnostics !== diagnostics) return true;
  return holder.order < order && (holder.kind === 'handle' || (task !== undefined && isRunning(task)));
}

type Locks = Map<string, LocalLock>;

/**
 * The locks are global, because a reload may evaluate this module again as well. The client of
 * another release in the same process would call their methods with other arguments.
 */
const LOCKS = Symbol.for(`zkl.locks.${RELEASE}`);
/** For clients whose cluster is not known, as in a browser. */
const locksByClient = new WeakMap<Diagnostics, Locks>();

function localLock(session: object, path: string): readonly [LocalLock, Diagnostics] {
  const { namespace, diagnostics } = internalsOf(session);
  if (namespace === undefined && !locksByClient.has(diagnostics)) locksByClient.set(diagnostics, new Map());
  const locks =
    locksByClient.get(diagnostics) ?? ((globalThis as { [LOCKS]?: Locks })[LOCKS] ??= new Map<string, LocalLock>());
  const key = (namespace ?? '') + path;
  const lock = locks.get(key) ?? new LocalLock(path, () => locks.delete(key));
  locks.set(key, lock);
  return [lock, diagnostics];
}

/** Counts a session as a holder of the lock until the returned function is called. */
export function trackHolder(session: Session, path: string, kind: HolderKind): () => void {
  const [lock, diagnostics] = localLock(session, path);
  return lock.hold(diagnostics, kind, session.id);
}

/** Reports the caller's wait if holders that may be its own block it for the client's timeout. */
export function trackWait(session: Session, path: string, wait: PermitWait = {}): Disposable {
  const [lock, diagnostics] = localLock(session, path);
  return { [dispose]: lock.wait(diagnostics, session.id, wait) };
}
