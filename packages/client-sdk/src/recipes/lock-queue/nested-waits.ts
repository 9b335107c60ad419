/**
 * The calls of `withLock` and `withPermit` share a session, so the cluster cannot tell a holder
 * that waits from another task that is only queued. The async context can. This file reports such
 * nested waits to a server, and logs the cycles that the server finds (`inspect/deadlocks.ts`).
 *
 * A report is no znode, because other libraries take every child of a lock for a contender. It is
 * sent beside the calls, which never wait for it.
 */
import { SessionService, type LockCycle } from '@zkl/protocol/lean';
import { DEADLOCK_MS, WAIT_REPORT, waitSizeOf } from '@zkl/wire/internal';
import { isZklError } from '../../base/api/zkl-error.ts';
import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';
import { dispose } from '../../base/signals/join-signals.ts';
import type { Session } from '../../client/api/session.ts';
import type { Caller } from '../../engine/caller.ts';
import { enclosingTasks, outsideTasks, type Task } from '../../engine/work/async-task-context.ts';
import { internalsOf } from '../internal/internals-of.ts';

/** The pause after a refusal that will last, such as that of a server of an earlier release. */
const REFUSED_MS = 60_000;

interface Wait {
  readonly client: object;
  readonly task: Task;
  readonly path: string;
  /** How many holders enclose the call. */
  readonly depth: number;
  readonly sinceMs: number;
}

/** The waits inside the functions that hold a lock or a permit in one session. */
class NestedWaits {
  readonly #session: Session;
  readonly #caller: Caller;
  readonly #waits = new Set<Wait>();
  #isActive = false;
  #hasReported = false;
  /** The cycles of the last response. */
  #logged: readonly string[] = [];

  constructor(session: Session, caller: Caller) {
    this.#session = session;
    this.#caller = caller;
  }

  add(wait: Wait): () => void {
    this.#waits.add(wait);
    if (!this.#isActive) outsideTasks(() => this.#reportLater(WAIT_REPORT.intervalMs));
    return () => this.#waits.delete(wait);
  }

  #reportLater(delayMs: number): void {
    this.#isActive = (this.#waits.size > 0 || this.#hasReported) && !this.#session.signal.aborted;
    if (!this.#isActive) return;
    const report = (): void =>
      void this.#report().then(
        () => this.#reportLater(WAIT_REPORT.intervalMs),
        (error: unknown) =>
          this.#reportLater(isZklError(error) && !error.retryable ? REFUSED_MS : WAIT_REPORT.intervalMs),
      );
    backgroundTimeout(report, delayMs);
  }

  /** An empty report withdraws the previous one. */
  async #report(): Promise<void> {
    const waits = this.#lastingWaits();
    if (waits.length === 0 && !this.#hasReported) return;
    this.#hasReported = waits.length > 0;
    const { clusterAccess, pipeline } = this.#caller;
    const { session, history } = pipeline.hello(0n);
    const { cycles } = await clusterAccess.read(
      {
        method: SessionService.method.reportWaits,
        isNew: true,
        request: () => ({ session: session!, history: history!, waits }),
        result: (response) => response,
      },
      { signal: this.#session.signal, timeoutMs: WAIT_REPORT.intervalMs },
    );
    const keyOf = ({ paths }: LockCycle): string => paths.toSorted().join();
    if (this.#hasReported) for (const cycle of cycles) if (!this.#logged.includes(keyOf(cycle))) this.#log(cycle);
    this.#logged = this.#hasReported ? cycles.map(keyOf) : [];
  }

  /**
   * If not all waits fit, the deepest go first, and among those the oldest: the backlog in front of
   * a deadlock holds fewer locks than the tasks in it.
   */
  #lastingWaits(): { path: string; tokens: bigint[] }[] {
    const untilMs = performance.now() - DEADLOCK_MS;
    const lasting = [...this.#waits].filter((wait) => wait.sinceMs <= untilMs && isHolder(wait.task, wait.client));
    const tokensByPath = new Map<string, Set<bigint>>();
    let size = 0;
    for (const { task, path: given } of lasting.sort((a, b) => b.depth - a.depth)) {
      const path = this.#caller.rooted(given);
      const tokens = tokensByPath.get(path) ?? new Set();
      if (tokens.has(task.holder!.token)) continue;
      size += waitSizeOf(path, tokens.size + 1) - (tokens.size > 0 ? waitSizeOf(path, tokens.size) : 0);
      if (size > WAIT_REPORT.sizeMax) break;
      tokensByPath.set(path, tokens.add(task.holder!.token));
    }
    return [...tokensByPath].map(([path, tokens]) => ({ path, tokens: [...tokens] }));
  }

  #log({ paths: rooted, lockCount }: LockCycle): void {
    const { chroot } = this.#caller.clusterAccess.options;
    // Other clients can add locks from outside this client's root to the cycle.
    const paths = rooted.map((path) => (`${path}/`.startsWith(`${chroot}/`) ? this.#caller.unrooted(path) : path));
    const locks = paths.join(', ') + (lockCount > paths.length ? ` and ${lockCount - paths.length} more` : '');
    const [event, what] =
      lockCount === 1
        ? ['waits_for_itself', 'all wait for further permits. Take them in one call, as with { weight: 2 }']
        : ['possible_deadlock', 'wait for each other. Take these locks in one order everywhere'];
    const message = `Possible deadlock: the holders of ${locks} ${what}`;
    internalsOf(this.#session).diagnostics.report({ event, path: paths[0]! }, message);
  }
}

const waitsBySession = new WeakMap<object, NestedWaits>();

/** False once the function has returned, or has lost its lock. */
function isHolder(task: Task, client: object): boolean {
  return task.holder !== undefined && task.blocks!(client, task.path!) > 0;
}

/** Counts the functions around the caller as waiting for a lock or a semaphore, until disposal. */
export function trackNestedWait(client: object, path: string): Disposable | undefined {
  const holders = enclosingTasks().filter((task) => isHolder(task, client));
  if (holders.length === 0) return undefined;
  const stops = holders.map((task) => {
    const session = task.holder!.session as Session;
    const { caller } = internalsOf(session);
    if (caller !== undefined && !waitsBySession.has(session))
      waitsBySession.set(session, new NestedWaits(session, caller));
    return waitsBySession.get(session)?.add({ client, task, path, depth: holders.length, sinceMs: performance.now() });
  });
  return { [dispose]: () => stops.forEach((stop) => stop?.()) };
}
