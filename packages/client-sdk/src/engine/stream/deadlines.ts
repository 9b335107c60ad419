import type { Operation } from '../shared/pipeline-operation.ts';
import { enclosingTasks } from '../work/async-task-context.ts';

/** How much later than its deadline an operation may time out, in milliseconds. */
const COARSENESS_MS = 5;

/** The operations that share a timeout. Their insertion order is also their deadline order. */
interface Lane {
  first: Operation | undefined;
  last: Operation | undefined;
}

/**
 * Tracks the deadlines of many operations with one timer. Operations with the same timeout share a
 * list, which is sorted by construction. A client uses few distinct timeouts, so nothing is ever
 * sorted, and most operations never touch the timer.
 */
export class Deadlines {
  readonly #lanes = new Map<number, Lane>();
  readonly #onDue: (operation: Operation) => void;
  /** If set, only these operations keep the process alive. */
  readonly #awaited: Set<Operation> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #armedForMs = Number.POSITIVE_INFINITY;
  #count = 0;

  /**
   * @param isBackground - Only the operations of an application's running function keep the process
   *   alive. After the timeout of a shutdown, nothing else would let that function finish.
   */
  constructor(onDue: (operation: Operation) => void, isBackground = false) {
    this.#awaited = isBackground ? new Set() : undefined;
    this.#onDue = onDue;
  }

  add(operation: Operation, nowMs: number): void {
    const { timeoutMs } = operation;
    operation.deadlineAtMs = nowMs + timeoutMs;
    let lane = this.#lanes.get(timeoutMs);
    if (lane === undefined) {
      lane = { first: undefined, last: undefined };
      this.#lanes.set(timeoutMs, lane);
    }
    operation.earlier = lane.last;
    if (lane.last === undefined) lane.first = operation;
    else lane.last.later = operation;
    lane.last = operation;
    if (operation.deadlineAtMs < this.#armedForMs) this.#arm(operation.deadlineAtMs, nowMs);
    this.#count += 1;
    if (this.#awaited !== undefined && enclosingTasks().length > 0) this.#awaited.add(operation);
    if (this.#holders === 1) this.#keepAlive(true);
  }

  /** Removes an operation, if it is present. */
  remove(operation: Operation): void {
    const lane = this.#lanes.get(operation.timeoutMs);
    if (lane === undefined) return;
    const { earlier, later } = operation;
    if (earlier === undefined && lane.first !== operation) return;
    if (earlier === undefined) lane.first = later;
    else earlier.later = later;
    if (later === undefined) lane.last = earlier;
    else later.earlier = earlier;
    operation.earlier = undefined;
    operation.later = undefined;
    this.#count -= 1;
    this.#awaited?.delete(operation);
    if (this.#holders === 0) this.#keepAlive(false);
    // Keep the only remaining list even if it is empty, because the next call will need it.
    if (lane.first === undefined && this.#lanes.size > 1) this.#lanes.delete(operation.timeoutMs);
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** The number of operations that keep the process alive. */
  get #holders(): number {
    return this.#awaited?.size ?? this.#count;
  }

  #arm(atMs: number, nowMs: number): void {
    clearTimeout(this.#timer);
    this.#armedForMs = atMs;
    this.#timer = setTimeout(() => this.#onTimer(), Math.max(0, Math.ceil(atMs - nowMs)) + COARSENESS_MS);
    this.#keepAlive(this.#holders > 0);
  }

  /** The timer outlives the last operation for reuse, but must not keep an idle process alive. */
  #keepAlive(on: boolean): void {
    const timer = this.#timer as { ref?: () => void; unref?: () => void } | undefined;
    if (on) timer?.ref?.();
    else timer?.unref?.();
  }

  #onTimer(): void {
    const nowMs = performance.now();
    this.#armedForMs = Number.POSITIVE_INFINITY;
    this.#timer = undefined;
    let next = this.#next();
    for (; next !== undefined && next.deadlineAtMs <= nowMs; next = this.#next()) {
      this.remove(next);
      this.#onDue(next);
    }
    const nextMs = next?.deadlineAtMs ?? Number.POSITIVE_INFINITY;
    if (nextMs < this.#armedForMs) this.#arm(nextMs, nowMs);
  }

  /** The operation with the earliest deadline. */
  #next(): Operation | undefined {
    let next: Operation | undefined;
    for (const { first } of this.#lanes.values()) {
      if (first !== undefined && !(next !== undefined && next.deadlineAtMs <= first.deadlineAtMs)) next = first;
    }
    return next;
  }
}
