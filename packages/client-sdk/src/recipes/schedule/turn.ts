import { isZklError } from '../../base/api/zkl-error.js';
import { joinSignals } from '../../base/signals/join-signals.js';
import type { Session } from '../../client/api/session.js';
import { lostError, type Contender } from '../lock-queue/contender.js';
import { pause } from '../internal/lasting.js';
import { PATIENTLY } from '../internal/own-znode.js';
import { newRecord, parseRecord, type Expression, type JobRecord, type OpenRun, type RunRecord } from './job-record.js';
import { PAUSED, readJob, RUN_NOW, RUNNERS, type JobZnodes } from './job-znodes.js';
import type { Situation } from './plan.js';
import { INTERNAL_CALL } from '../../base/internal-call.js';

/** From this difference on, either the leader's clock or this machine's counts as wrong. */
const SKEW_MS_MAX = 60_000;
/** How often a waiting runner reads its own clocks, and the leader's if one of them is wrong. */
const CLOCK_CHECK_MS = 60_000;

/** The job as the first runner has read it. */
export type Reading = JobZnodes & Situation;

export function isSkewed({ nowMs, localMs }: Pick<Reading, 'nowMs' | 'localMs'>): boolean {
  return Math.abs(localMs - nowMs) > SKEW_MS_MAX;
}

/**
 * The access to a job's znodes of the instance that is first in its queue. Every write of its
 * session is conditional on that instance's queue entry.
 */
export class Turn {
  readonly session: Session;
  readonly entry: Contender;
  readonly #path: string;
  readonly #instance: string;

  /** @param instance - The data of the queue entry. */
  constructor(session: Session, entry: Contender, path: string, instance: string) {
    this.session = session;
    this.entry = entry;
    this.#path = path;
    this.#instance = instance;
  }

  /** Only a write reveals the leader's clock, so this sets the queue entry to the same data. */
  async read(signal: AbortSignal): Promise<Reading> {
    const { path, czxid } = this.entry;
    const options = { ...PATIENTLY, signal };
    const touching = this.session.transaction().when(path, { czxid }).set(path, this.#instance);
    const [{ results }, znodes] = await Promise.all([
      touching.commit(options),
      readJob(this.session, this.#path, options),
    ]);
    const [touched] = results;
    if (touched?.kind !== 'set' || znodes === undefined) throw lostError(this.#path);
    return { ...znodes, nowMs: touched.stat.mtime, localMs: Date.now() };
  }

  /** @throws {@link ZklError} `INVALID_VALUE` */
  recordOf({ text }: Reading, own: Expression): JobRecord {
    return parseRecord(text, this.#path) ?? newRecord(own);
  }

  /**
   * Stores a plan, and consumes the operator's commands that it has applied. Resolves with false if
   * the record or the commands have changed since the reading, or the entry is gone.
   */
  async commit({ stat, pauses, pauseId, requestedAt }: Reading, record: JobRecord): Promise<boolean> {
    const path = this.#path;
    const writing = this.#write(record).when(path, { mzxid: stat.mzxid }).when(path, { cversion: stat.cversion });
    if (pauseId !== undefined) writing.when(`${path}/${PAUSED}`, { mzxid: BigInt(pauseId) });
    for (const { name } of pauses) writing.delete(`${path}/${name}`);
    if (requestedAt !== undefined) writing.delete(`${path}/${RUN_NOW}`);
    return (await writing.commit(PATIENTLY)).branch === 'then';
  }

  /** Stores a record if that works at once. A retry could overwrite a later one. */
  note(record: JobRecord): void {
    this.#write(record)
      .commit(PATIENTLY)
      .catch(() => undefined);
  }

  /** Stores the result of an attempt. Giving up would repeat the job, so refusals are retried. */
  async save(record: JobRecord): Promise<void> {
    for (const endMs = performance.now() + this.session.timeoutMs; ; await pause(this.session.signal)) {
      try {
        if ((await this.#write(record).commit(PATIENTLY)).branch === 'then') return;
      } catch (error) {
        if (isZklError(error) && error.retryable && performance.now() < endMs) continue;
        throw error;
      }
      throw lostError(this.#path);
    }
  }

  /**
   * Stores the result of an attempt through a later session. An instance that takes over first
   * removes the attempt's token from the record, and each of the two writes fails after the other.
   */
  async saveThrough(session: Session, started: OpenRun, record: JobRecord, signal: AbortSignal): Promise<void> {
    const path = this.#path;
    const options = { ...PATIENTLY, signal };
    for (;;) {
      const node = await session.get(path, options);
      const stored = parseRecord(node.text(), path);
      const isOwn = (run: RunRecord): boolean =>
        run.startedAt === started.startedAt && run.instance === started.instance;
      // An earlier write may have lost only its response.
      if (stored?.runs.some((run) => run.outcome === 'succeeded' && isOwn(run))) return;
      if (stored?.current === undefined || stored.current.token !== started.token) throw lostError(path);
      const writing = session.transaction().when(path, { mzxid: node.stat.mzxid }).set(path, JSON.stringify(record));
      if ((await writing.commit(options)).branch === 'then') return;
    }
  }

  /**
   * Waits until the time `wakeAt` of the leader's clock, a change of the job, or the signal.
   *
   * @param awaitsRunner - A new queue entry counts as a change.
   */
  async wait(reading: Reading, wakeAt: number, awaitsRunner: boolean, signal: AbortSignal): Promise<void> {
    const done = new AbortController();
    using either = joinSignals([signal, this.session.signal, done.signal]);
    try {
      await Promise.race([
        this.#untilChange(reading.zxid, awaitsRunner, either.signal),
        this.#until(reading, wakeAt, either.signal),
      ]);
    } finally {
      done.abort();
    }
  }

  #write(record: JobRecord): ReturnType<Session['transaction']> {
    const { path, czxid } = this.entry;
    return this.session.transaction().when(path, { czxid }).set(this.#path, JSON.stringify(record));
  }

  async #untilChange(from: bigint, awaitsRunner: boolean, signal: AbortSignal): Promise<void> {
    const queue = `${this.#path}/${RUNNERS}/`;
    for await (const event of this.session.watch(this.#path, { ...INTERNAL_CALL, scope: 'subtree', from, signal })) {
      if (event.type === 'reset' || !event.path.startsWith(queue)) return;
      if (event.type === 'deleted' && event.path === this.entry.path) return;
      if (event.type === 'created' && awaitsRunner) return;
    }
  }

  /** Waking too early is harmless, because the next reading decides. */
  async #until({ nowMs, localMs }: Reading, wakeAt: number, signal: AbortSignal): Promise<void> {
    const delayMs = Math.min(wakeAt - nowMs, isSkewed({ nowMs, localMs }) ? CLOCK_CHECK_MS : Infinity);
    const startMs = performance.now();
    while (!signal.aborted) {
      const steadyMs = performance.now() - startMs;
      // Timers stand still while a machine sleeps, but its wall clock does not.
      const wallMs = Date.now() - localMs;
      const leftMs = delayMs - Math.max(steadyMs, wallMs);
      if (leftMs <= 0 || Math.abs(wallMs - steadyMs) > SKEW_MS_MAX) return;
      await pause(signal, Math.min(Math.ceil(leftMs), CLOCK_CHECK_MS));
    }
  }
}
