import type { Transaction, TransactionResult } from '../../../base/api/transaction.ts';
import { isZklError } from '../../../base/api/zkl-error.ts';
import { ifPermitted } from '../../../base/runtime/try-node-api.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import type { Session } from '../../../client/api/session.ts';
import { decodeText } from '../../../engine/codec/znode-data.ts';
import { lostError, type Contender } from '../../lock-queue/contender.ts';
import { pause } from '../../internal/retry.ts';
import { RECIPE_CALL_OPTIONS } from '../../internal/ownership/own-znode.ts';
import {
  newRecord,
  parseRecord,
  type Expression,
  type JobRecord,
  type OpenRun,
  type RunRecord,
} from '../record/job-record.ts';
import { PAUSED, readJob, RUN_NOW, RUNNERS_ZNODE, type JobZnodes } from '../record/job-znodes.ts';
import type { PlanInputs } from '../planning/plan.ts';
import { paced } from './request-pacing.ts';
import { watchOrPoll } from './watch-or-poll.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';
import { failAs } from '../../internal/reword-error.ts';

/** From this difference on, either the leader's clock or this machine's counts as wrong. */
const SKEW_MS_MAX = 60_000;
/** How often a waiting runner reads its own clocks, and the leader's if one of them is wrong. */
const CLOCK_CHECK_MS = 60_000;

/** The job as the first runner has read it. */
export type Reading = JobZnodes & PlanInputs;

export function isSkewed({ nowMs, localMs }: Pick<Reading, 'nowMs' | 'localMs'>): boolean {
  return Math.abs(localMs - nowMs) > SKEW_MS_MAX;
}

/** Changes with the record, the operator's commands, the first runner and the instances. */
function versionOf({ stat, pauseId, token, instances }: JobZnodes): string {
  return [stat.mzxid, stat.cversion, pauseId, token, ...instances.map((each) => each.stat.mzxid)].join();
}

/** Whether a run's latest attempt is the one that `started` describes. */
function isSameAttempt(run: RunRecord | undefined, started: OpenRun): boolean {
  return run?.startedAt === started.startedAt && run?.instance === started.instance;
}

/**
 * The access to a job's znodes of the instance that is first in its queue. Every write of its
 * session is conditional on that instance's queue entry.
 */
export class FencedJob {
  readonly session: Session;
  readonly entry: Contender;
  readonly #path: string;
  readonly #instance: string;
  #touchedAt = 0n;
  /** The mzxid that the record has unless another client has written it since this turn did. */
  #writtenAt = 0n;

  /** @param instance - The data of the queue entry. */
  constructor(session: Session, entry: Contender, path: string, instance: string) {
    this.session = session;
    this.entry = entry;
    this.#path = path;
    this.#instance = instance;
  }

  /** The zxid with which the latest reading has set the queue entry. */
  get touchedAt(): bigint {
    return this.#touchedAt;
  }

  /** Only a write reveals the leader's clock, so this sets the queue entry to the same data. */
  async read(signal: AbortSignal): Promise<Reading> {
    const { path, czxid } = this.entry;
    const options = { ...RECIPE_CALL_OPTIONS, signal };
    const touching = this.session.transaction().when(path, { czxid }).set(path, this.#instance);
    const [{ results }, znodes] = await Promise.all([
      touching.otherwise().commit(options).catch(failAs('schedule')),
      readJob(this.session, this.#path, options),
    ]);
    const [touched] = results;
    if (touched?.kind !== 'set' || znodes === undefined) throw lostError(this.#path);
    this.#touchedAt = touched.stat.mzxid;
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
    return this.#noteWrite(await writing.otherwise().commit(RECIPE_CALL_OPTIONS).catch(failAs('schedule')));
  }

  /** Whether an operator has cancelled the attempt of this turn. */
  async isCancelled(): Promise<boolean> {
    const { session } = this;
    const node = await paced(session, session.signal, () => session.get(this.#path, RECIPE_CALL_OPTIONS));
    return this.#ownRun(parseRecord(node.text(), this.#path))?.isCancelled === true;
  }

  /** Stores a record if that works at once, and overwrites no cancellation. */
  note(record: JobRecord): void {
    this.#write(record)
      .when(this.#path, { mzxid: this.#writtenAt })
      .otherwise()
      .commit(RECIPE_CALL_OPTIONS)
      .then((result) => this.#noteWrite(result))
      .catch(() => undefined);
  }

  /** Stores a success. It replaces a cancellation, which has come too late. */
  async saveSuccess(record: JobRecord): Promise<void> {
    const { branch } = await this.#commitResult(() => this.#write(record).otherwise());
    if (branch !== 'then') throw lostError(this.#path);
  }

  /**
   * Stores any other result, without losing a cancellation that the attempt has not noticed.
   *
   * @param end - Applies the result to the record: `started`, or that with the mark of `cancel`.
   */
  async saveFailure(started: JobRecord, end: (record: JobRecord) => JobRecord): Promise<void> {
    const path = this.#path;
    let [record, mzxid] = [started, this.#writtenAt];
    for (;;) {
      const write = (): Transaction => this.#write(end(record)).when(path, { mzxid }).otherwise().get(path);
      const { branch, results } = await this.#commitResult(write).catch((error: unknown) => {
        throw isZklError(error, 'NO_NODE') ? lostError(path) : error;
      });
      if (branch === 'then') return;
      const [found] = results;
      if (found?.kind !== 'got' || found.stat.mzxid === mzxid) throw lostError(path);
      mzxid = found.stat.mzxid;
      // The result replaces a record that was damaged or edited meanwhile.
      const stored = ifPermitted(() => parseRecord(decodeText(found.data), path));
      const own = this.#ownRun(stored);
      if (own?.isCancelled === true) record = { ...started, current: own };
      // An earlier write may have lost only its response, and a cancellation may have followed it.
      const isSaved = [stored?.current, ...(stored?.runs ?? [])].some((run) => isSameAttempt(run, started.current!));
      if (own === undefined && isSaved) return;
    }
  }

  /**
   * Stores the result of an attempt through a later session. An instance that takes over first
   * removes the attempt's token from the record, and each of the two writes fails after the other.
   */
  async saveThrough(session: Session, started: OpenRun, record: JobRecord, signal: AbortSignal): Promise<void> {
    const path = this.#path;
    const options = { ...RECIPE_CALL_OPTIONS, signal };
    for (;;) {
      const node = await session.get(path, options);
      const stored = parseRecord(node.text(), path);
      // An earlier write may have lost only its response.
      if (stored?.runs.some((run) => run.outcome === 'succeeded' && isSameAttempt(run, started))) return;
      if (stored?.current === undefined || stored.current.token !== started.token) throw lostError(path);
      const writing = session.transaction().when(path, { mzxid: node.stat.mzxid }).set(path, JSON.stringify(record));
      if ((await writing.otherwise().commit(options).catch(failAs('schedule'))).branch === 'then') return;
    }
  }

  /**
   * Waits until the time `wakeAt` of the leader's clock, a change of the job, or the signal.
   *
   * @param awaitsRunner - A new queue entry counts as a change.
   */
  async wait(reading: Reading, wakeAt: number, awaitsRunner: boolean, signal: AbortSignal): Promise<void> {
    const done = new AbortController();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const cancels = [
      onAbort(signal, resolve),
      onAbort(this.session.signal, resolve),
      setAlarm(reading, wakeAt, resolve),
    ];
    watchOrPoll(this.session, this.#path, done.signal, (isRepeat) =>
      this.#untilChange(reading, awaitsRunner, isRepeat, done.signal),
    ).then(resolve, reject);
    try {
      await promise;
    } finally {
      for (const cancel of cancels) cancel();
      // The default reason would capture a stack trace for each job.
      done.abort(null);
    }
  }

  /** Giving up would repeat the job, so refusals are retried. */
  async #commitResult(build: () => Transaction): Promise<TransactionResult> {
    for (const endMs = performance.now() + this.session.timeoutMs; ; await pause(this.session.signal)) {
      try {
        return await build().commit(RECIPE_CALL_OPTIONS).catch(failAs('schedule'));
      } catch (error) {
        if (!isZklError(error) || !error.retryable || performance.now() >= endMs) throw error;
      }
    }
  }

  /** Returns whether the record was written. */
  #noteWrite({ branch, zxid }: TransactionResult): boolean {
    if (branch === 'then') this.#writtenAt = zxid;
    return branch === 'then';
  }

  #ownRun(record: JobRecord | undefined): OpenRun | undefined {
    return record?.current?.token === String(this.entry.czxid) ? record.current : undefined;
  }

  #write(record: JobRecord): Transaction {
    const { path, czxid } = this.entry;
    return this.session.transaction().when(path, { czxid }).set(this.#path, JSON.stringify(record));
  }

  async #untilChange(reading: Reading, awaitsRunner: boolean, isRepeat: boolean, signal: AbortSignal): Promise<void> {
    const latest = isRepeat ? await readJob(this.session, this.#path, { ...RECIPE_CALL_OPTIONS, signal }) : reading;
    if (latest === undefined || versionOf(latest) !== versionOf(reading)) return;
    if (awaitsRunner && latest.runnerCount !== reading.runnerCount) return;
    const from = latest.zxid;
    const queue = `${this.#path}/${RUNNERS_ZNODE}/`;
    for await (const event of this.session.watch(this.#path, {
      ...IGNORED_BY_HANDOVERS,
      scope: 'subtree',
      from,
      signal,
    })) {
      if (event.type === 'reset' || !event.path.startsWith(queue)) return;
      if (event.type === 'deleted' && event.path === this.entry.path) return;
      if (event.type === 'created' && awaitsRunner) return;
    }
  }
}

/**
 * Calls `wake` at a time of the leader's clock, unless the result is called first. Waking too early
 * is harmless, because the next reading decides.
 */
function setAlarm({ nowMs, localMs }: Reading, wakeAt: number, wake: () => void): () => void {
  const delayMs = Math.min(wakeAt - nowMs, isSkewed({ nowMs, localMs }) ? CLOCK_CHECK_MS : Infinity);
  const startMs = performance.now();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const check = (): void => {
    const steadyMs = performance.now() - startMs;
    // Timers stand still while a machine sleeps, but its wall clock does not.
    const wallMs = Date.now() - localMs;
    const leftMs = delayMs - Math.max(steadyMs, wallMs);
    if (leftMs <= 0 || Math.abs(wallMs - steadyMs) > SKEW_MS_MAX) wake();
    else timer = setTimeout(check, Math.min(Math.ceil(leftMs), CLOCK_CHECK_MS));
  };
  check();
  return () => clearTimeout(timer);
}
