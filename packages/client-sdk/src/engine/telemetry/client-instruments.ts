import { DURATION_BUCKETS_S, type TelemetryMeter } from '@zkl/wire';

/** Wide buckets, because a lock may be held for a millisecond or for a day. */
const LOCK_BUCKETS_S = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10, 60, 300, 3_600, 86_400];

/** A call that fails with one of these codes has spent its time waiting for a leader. */
const LEADERLESS: ReadonlySet<string> = new Set(['NO_LEADER', 'NO_QUORUM', 'CONNECTION_LOSS', 'SHUTTING_DOWN']);

/** The kinds of observations that are not calls. */
export const LOCK_WAIT = 'lock wait';
export const LOCK_HOLD = 'lock hold';

/** A finished call, lock wait or lock hold. */
export interface Ended {
  readonly kind: string;
  readonly startedMs: number;
  readonly attempts: number | undefined;
  /** The epoch of the last reply. */
  readonly epoch: number | undefined;
}

type Histogram = ReturnType<TelemetryMeter['createHistogram']>;
type Counter = ReturnType<TelemetryMeter['createCounter']>;

/** The metrics of one client. Their attributes are kinds and codes, and never paths. */
export class ClientInstruments {
  readonly #calls: Histogram;
  readonly #locks: ReadonlyMap<string, Histogram>;
  readonly #retries: Counter;
  readonly #leaderless: Counter;
  #epoch: number | undefined;
  /** The end of the leaderless time counted so far, so that concurrent calls are counted once. */
  #countedUntilMs = 0;

  constructor(meter: TelemetryMeter) {
    const histogram = (name: string, description: string, explicitBucketBoundaries: number[]): Histogram =>
      meter.createHistogram(name, { description, unit: 's', advice: { explicitBucketBoundaries } });
    this.#calls = histogram('zkl.client.operation.duration', 'Duration of calls.', DURATION_BUCKETS_S);
    this.#locks = new Map([
      [LOCK_WAIT, histogram('zkl.client.lock.wait.duration', 'Time spent waiting for locks.', LOCK_BUCKETS_S)],
      [LOCK_HOLD, histogram('zkl.client.lock.hold.duration', 'How long locks were held.', LOCK_BUCKETS_S)],
    ]);
    this.#retries = meter.createCounter('zkl.client.operation.retries', {
      description: 'Retries of calls.',
      unit: '{attempt}',
    });
    this.#leaderless = meter.createCounter('zkl.client.leaderless.time', {
      description: 'Time that calls spent waiting for a leader.',
      unit: 's',
    });
  }

  record({ kind, startedMs, attempts = 1, epoch }: Ended, code: string): void {
    const nowMs = performance.now();
    const seconds = (nowMs - startedMs) / 1000;
    const lock = this.#locks.get(kind);
    if (lock !== undefined) return lock.record(seconds, { 'zkl.code': code });
    this.#calls.record(seconds, { 'db.operation.name': kind, 'zkl.code': code });
    if (attempts > 1) this.#retries.add(attempts - 1, { 'db.operation.name': kind });
    // A follower holds a call during an election without an error. Only the new epoch reveals that.
    const hasNewLeader = epoch !== undefined && epoch > (this.#epoch ?? epoch);
    this.#epoch = epoch ?? this.#epoch;
    if (!hasNewLeader && !LEADERLESS.has(code)) return;
    this.#leaderless.add((nowMs - Math.max(startedMs, this.#countedUntilMs)) / 1000);
    this.#countedUntilMs = nowMs;
  }
}
