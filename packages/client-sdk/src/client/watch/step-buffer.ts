import type { WatchStep } from '../../base/api/watch.ts';

/** Notified when a buffer is full, and when it is half empty again. */
export interface StepBufferEvents {
  onFull(): void;
  onRoom(): void;
}

/** The consumer of a buffer. */
export interface StepConsumer {
  /** Takes a step directly if the consumer is waiting for one. If false, the step is buffered. */
  accept(step: WatchStep): boolean;
  /** No more steps will arrive. */
  onEnd(): void;
}

/** How a watch ended. Its consumer learns this after it has taken the buffered steps. */
export interface BufferEnd {
  /** The reason; undefined if the consumer itself stopped. */
  readonly error: Error | undefined;
  /**
   * The application aborted the signal, or closed the session or client. A loop then finishes
   * normally.
   */
  readonly isWanted: boolean;
}

/** Buffers steps between a source that must not block and a consumer that may be slow. */
export class StepBuffer {
  readonly #max: number;
  readonly #bytesMax: number;
  readonly #callbacks: StepBufferEvents;
  #steps: (WatchStep | undefined)[] = [];
  #head = 0;
  #events = 0;
  #bytes = 0;
  #full = false;
  #ended: BufferEnd | undefined;
  consumer: StepConsumer | undefined;

  /** `max` and `bytesMax` limit the buffered events. Beyond either, the source is told to stop. */
  constructor(max: number, bytesMax: number, callbacks: StepBufferEvents) {
    this.#max = max;
    this.#bytesMax = bytesMax;
    this.#callbacks = callbacks;
  }

  /** Set once no more steps will arrive. */
  get ended(): BufferEnd | undefined {
    return this.#ended;
  }

  /** True from `onFull` until `onRoom`. */
  get isFull(): boolean {
    return this.#full;
  }

  push(step: WatchStep): void {
    if (this.#ended !== undefined) return;
    if (this.#steps.length === this.#head && this.consumer?.accept(step) === true) return;
    const last = this.#steps.at(-1);
    // A progress step replaces a directly preceding one.
    if (step.kind === 'progress' && last?.kind === 'progress' && this.#steps.length > this.#head) this.#steps.pop();
    else this.#count(step, 1);
    this.#steps.push(step);
    if (!this.#full && (this.#events > this.#max || this.#bytes > this.#bytesMax)) {
      this.#full = true;
      this.#callbacks.onFull();
    }
  }

  /** Ends the input. Buffered steps are still delivered. */
  end(error: Error | undefined, isWanted = false): void {
    this.#ended ??= { error, isWanted };
    this.consumer?.onEnd();
  }

  /** Removes and returns the next step; undefined if the buffer is empty. */
  take(): WatchStep | undefined {
    const step = this.#steps[this.#head];
    if (step === undefined) return undefined;
    this.#steps[this.#head++] = undefined;
    if (this.#head === this.#steps.length) {
      this.#steps.length = 0;
      this.#head = 0;
    } else if (this.#head > 1_024 && this.#head * 2 > this.#steps.length) {
      this.#steps = this.#steps.slice(this.#head);
      this.#head = 0;
    }
    this.#count(step, -1);
    if (this.#full && this.#events <= this.#max / 2 && this.#bytes <= this.#bytesMax / 2) {
      this.#full = false;
      this.#callbacks.onRoom();
    }
    return step;
  }

  #count(step: WatchStep, by: 1 | -1): void {
    this.#events += by * (step.kind === 'events' ? step.events.length : 1);
    this.#bytes += by * weightOf(step);
  }
}

function weightOf(step: WatchStep): number {
  // A reset counts as zero bytes, because pausing the watch for its size would only fetch it again.
  if (step.kind !== 'events') return 0;
  let bytes = 0;
  for (const { data, previousData } of step.events) bytes += (data?.byteLength ?? 0) + (previousData?.byteLength ?? 0);
  return bytes;
}
