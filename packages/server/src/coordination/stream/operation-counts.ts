import * as w from '@zkl/wire';
import { COMMAND_KINDS } from '@zkl/wire/internal';
import { DurationHistogram } from '../../base/duration-histogram.ts';

/**
 * All operation kinds share one index range: write commands, then queries, then other operations.
 */
const QUERIES = w.KIND_MASK + 1;
const CLASSES = QUERIES + 16;
const OTHER = 0;

const CLIENT_KINDS = Object.entries(COMMAND_KINDS).filter(([, { sender }]) => sender === 'client');
const NAMES: Readonly<Record<number, string>> = {
  [OTHER]: 'other',
  ...Object.fromEntries(CLIENT_KINDS.map(([name, { number }]) => [number, name])),
  [w.KIND_GUARDED]: 'guardedWrite',
  [QUERIES + w.QUERY_GET]: 'get',
  [QUERIES + w.QUERY_EXISTS]: 'exists',
  [QUERIES + w.QUERY_CHILDREN]: 'children',
  [QUERIES + w.QUERY_COUNT]: 'count',
  [QUERIES + w.QUERY_QUOTA]: 'quota',
  [QUERIES + w.QUERY_REGISTER]: 'register',
  [QUERIES + w.QUERY_MULTI]: 'multi',
  [CLASSES + w.CLASS_WATCH]: 'watch',
  [CLASSES + w.CLASS_CANCEL_WATCH]: 'cancelWatch',
  [CLASSES + w.CLASS_AWAIT_TURN]: 'awaitTurn',
  [CLASSES + w.CLASS_SYNC]: 'sync',
  [CLASSES + w.CLASS_PROGRESS]: 'progress',
};
const KINDS = CLASSES + 16;

/**
 * Returns the metrics index (a key of `NAMES`) of the operation at the reader's current position.
 */
export function countedKind({ operationClass, query, bytes, bodyStart, bodyEnd }: w.OperationReader): number {
  if (operationClass === w.CLASS_WRITE) return bodyStart < bodyEnd ? bytes[bodyStart]! & w.KIND_MASK : OTHER;
  const kind = operationClass === w.CLASS_READ ? QUERIES + query : CLASSES + operationClass;
  return kind < KINDS ? kind : OTHER;
}

/**
 * Latency is sampled for one operation in 16. A 16-bit phase advances by the golden ratio for each
 * operation, which is timed if the phase is in the first sixteenth of its range. Timing exactly
 * every 16th operation would be biased towards fixed positions in a client's batches.
 */
const PHASE_STEP = 40_503;
const PHASE_TIMED = 65_536 / 16;

/** Metrics for the operations of all client streams, by kind and result code. Allocation-free. */
export class OperationCounts {
  readonly durations = new DurationHistogram(
    'zkl_operation_duration_seconds',
    'Latency of operations on client streams, from arrival to completion, by kind. One in 16 is sampled.',
    'kind',
  );
  readonly #succeeded = new Float64Array(KINDS);
  readonly #failed = new Map<w.ErrorCode, Float64Array>();
  readonly #phases = new Uint16Array(KINDS);

  /** Records a completed operation. `code` is its error code, or undefined if it succeeded. */
  onEnd(kind: number, code: w.ErrorCode | undefined, arrivedAtMs: number): void {
    (code === undefined ? this.#succeeded : this.#failedWith(code))[kind]! += 1;
    const phase = this.#phases[kind]!;
    this.#phases[kind] = phase + PHASE_STEP;
    if (phase < PHASE_TIMED) this.durations.observe(performance.now() - arrivedAtMs, nameOf(kind));
  }

  /**
   * Yields the counters. Success counters are exported even at 0, so that Prometheus' `rate()` sees
   * their first increase.
   */
  *read(): Generator<{ kind: string; code: string; count: number }> {
    for (const [code, counts] of [['OK', this.#succeeded] as const, ...this.#failed]) {
      for (const [kind, count] of counts.entries()) {
        if (count > 0 || (code === 'OK' && kind in NAMES)) yield { kind: nameOf(kind), code, count };
      }
    }
  }

  #failedWith(code: w.ErrorCode): Float64Array {
    if (!this.#failed.has(code)) this.#failed.set(code, new Float64Array(KINDS));
    return this.#failed.get(code)!;
  }
}

function nameOf(kind: number): string {
  return NAMES[kind] ?? 'other';
}
