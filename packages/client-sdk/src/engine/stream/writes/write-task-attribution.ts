/**
 * The updates of one znode take turns, so those of a busy client can be queued for seconds. A
 * function's handover need not wait for those of other code, but must wait for its own.
 *
 * The async context can show that a write is the function's, but not that it is not: listeners and
 * shared queues run in another context. A znode's backlog is therefore skipped only if it got no
 * update while the function ran, or if it is long and still grows after the function's end.
 */
import { PendingWrites } from './pending-writes.ts';
import { enclosingTasks, type FunctionRun, type Task } from '../../work/async-task-context.ts';

/** With more backlogs, a handover waits for all, because a burst would take quadratic time. */
const BACKLOGS_MAX = 100;
/** A backlog of up to this many writes costs few round trips, so it is waited for in doubt. */
const SHORT_WRITES_MAX = 4;

type Wait = Promise<unknown> | undefined;

/** The writes of one queue that began behind another one, until none of them is left. */
class Backlog {
  readonly writes: PendingWrites = new PendingWrites();
  grownAtMs = 0;
  #growth = Promise.withResolvers<void>();

  /** Resolves when the next write is added. */
  get grown(): Promise<void> {
    return this.#growth.promise;
  }

  add(): () => void {
    this.grownAtMs = performance.now();
    this.#growth.resolve();
    this.#growth = Promise.withResolvers<void>();
    return this.writes.begin();
  }
}

/** Knows where the pending writes of one client come from. Each `begin` returns its end. */
export class WriteOrigins {
  /** The compound writes that began without waiting for a turn. Every handover waits for them. */
  readonly #unqueued = new PendingWrites();
  readonly #backlogs = new Map<object, Backlog>();
  readonly #byTask = new WeakMap<Task, PendingWrites>();

  /** Counts a write for the functions in whose async context it is made. */
  beginOwn(): () => void {
    const finishes = enclosingTasks().map((task) => {
      const writes = this.#byTask.get(task) ?? new PendingWrites();
      this.#byTask.set(task, writes);
      return writes.begin();
    });
    return () => finishes.forEach((finish) => finish());
  }

  /** @param queue - Identifies the queue in which the write waits for its turn, if it does. */
  beginCompound(queue: object | undefined): () => void {
    if (queue === undefined) return this.#unqueued.begin();
    const backlog = this.#backlogs.get(queue) ?? new Backlog();
    this.#backlogs.set(queue, backlog);
    const [finishQueued, finishOwn] = [backlog.add(), this.beginOwn()];
    return () => {
      finishQueued();
      finishOwn();
      if (this.#backlogs.get(queue)?.writes.finished === undefined) this.#backlogs.delete(queue);
    };
  }

  /**
   * What the handover of a function that has ended must wait for.
   *
   * @param all - What a handle would wait for, any of which may be behind a backlog.
   */
  waitsOf({ tasks, startMs }: FunctionRun, all: readonly Wait[]): readonly Wait[] {
    const own = tasks.map((task) => this.#byTask.get(task)?.finished);
    if (this.#backlogs.size === 0 || this.#backlogs.size > BACKLOGS_MAX) return [...own, ...all];
    const recent = [...this.#backlogs.values()].filter(({ grownAtMs }) => grownAtMs >= startMs);
    const possiblyOwn = recent.map(({ writes, grown }) =>
      writes.count <= SHORT_WRITES_MAX ? writes.finished : Promise.race([writes.finished!, grown]),
    );
    const waits = [...own, ...possiblyOwn, this.#unqueued.finished];
    if (recent.length < this.#backlogs.size) return waits;
    // Until some backlog turns out to belong to other code, nothing is skipped.
    const everything = Promise.all(all.filter((wait) => wait !== undefined));
    return [...waits, Promise.race([everything, ...recent.map(({ grown }) => grown)])];
  }
}
