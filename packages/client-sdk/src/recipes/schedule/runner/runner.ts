import { LOCK_ENTRY_PREFIX } from '@zkl/wire';
import { isZklError } from '../../../base/api/zkl-error.ts';
import { joinSignals } from '../../../base/signals/join-signals.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import type { Client } from '../../../client/api/client.ts';
import type { Session } from '../../../client/api/session.ts';
import { closedError } from '../../../engine/work/shutdown-drain.ts';
import { enclosingTasks, outsideTasks, type Task } from '../../../engine/work/async-task-context.ts';
import { Contender, lostError } from '../../lock-queue/contender.ts';
import { diagnosticsOf } from '../../internal/internals-of.ts';
import { pause } from '../../internal/retry.ts';
import { createReadyPromise } from '../../internal/ready-promise.ts';
import { SessionUse } from '../../internal/sessions/shared-session.ts';
import { untilAborted } from '../../internal/until-aborted.ts';
import { Attempt } from './attempt.ts';
import { RUNNERS_ZNODE } from '../record/job-znodes.ts';
import { paced } from './request-pacing.ts';
import { plan } from '../planning/plan.ts';
import type { Absences } from '../planning/unlisted-periods.ts';
import { noteSession, postponeSkipUntil } from '../planning/reconnect-grace.ts';
import { Registration } from './instance-registration.ts';
import type { JobSettings } from '../job-settings.ts';
import { planMove } from '../planning/rebalance.ts';
import { isSkewed, FencedJob, type Reading } from './fenced-job-store.ts';
import { watchOrPoll } from './watch-or-poll.ts';

/** The delay after an error that only an operator can resolve doubles within these limits. */
const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 30_000;
/** How long a silent server can delay `close`, in milliseconds. */
const LEAVE_MS = 1_000;

/**
 * One instance of a job. The instances queue as for a lock, and only the first has a timer. It
 * rejoins at the end after each attempt, so runs and retries rotate.
 */
export class Runner {
  readonly #client: Pick<Client, 'session'>;
  readonly #sessions: SessionUse;
  /** It aborts `#retiring`, and also stops an attempt. */
  readonly #stopping: AbortSignal;
  readonly #retiring = new AbortController();
  readonly #ready = createReadyPromise();
  readonly #finished: Promise<void>;
  readonly #registration: Registration;
  #settings: JobSettings;
  #task: Task | undefined;
  /** The code of the last error that was reported, so that retries do not repeat it. */
  #reported: string | undefined;
  #failures = 0;
  #isSkewed = false;
  /** The id of the move for which it has last passed its turn on. */
  #passedFor: string | undefined;
  #isUnlisted = false;

  /**
   * @param stopping - Aborted when the application closes the job or its client.
   * @param absences - When the job was switched off, if its record may still exist.
   */
  constructor(client: Pick<Client, 'session'>, settings: JobSettings, stopping: AbortSignal, absences?: Absences) {
    this.#registration = new Registration(this.#retiring.signal, absences);
    this.#client = client;
    this.#settings = settings;
    this.#stopping = stopping;
    this.#sessions = new SessionUse(client, settings);
    this.#finished = outsideTasks(() => this.#run());
  }

  get ready(): Promise<void> {
    return this.#ready.promise;
  }

  /** Its latest session, which may have ended. */
  get session(): Session | undefined {
    return this.#sessions.session;
  }

  /** Changes the expression, also during an attempt. */
  update(settings: JobSettings): void {
    this.#settings = settings;
    // After an error, the instance's next turn repeats the write and reports it.
    if (this.session !== undefined) this.#registration.ensure(this.session, settings).catch(() => undefined);
  }

  /** Leaves the job without interrupting a running attempt. */
  async retire(): Promise<void> {
    this.#isUnlisted = true;
    this.#retiring.abort();
    await this.#finished;
  }

  /** Resolves when the instance has left. Call it after `stopping` was aborted. */
  async untilStopped(): Promise<void> {
    // The job's own function would wait for itself.
    if (!enclosingTasks().some((task) => task === this.#task)) await this.#finished;
  }

  async #run(): Promise<void> {
    const { signal } = this.#retiring;
    const detach = onAbort(this.#stopping, () => this.#retiring.abort(this.#stopping.reason));
    while (!signal.aborted) {
      try {
        await this.#sessions.retry(signal, (session) => this.#takeTurn(session, signal));
      } catch (error) {
        if (signal.aborted || isZklError(error, 'CLIENT_CLOSED')) break;
        // Somebody has deleted some of the job's znodes.
        if (isZklError(error, 'LOCK_LOST') || isZklError(error, 'NO_NODE')) void this.#registration.remove();
        if (!isZklError(error, 'LOCK_LOST')) this.#report(error);
        // A restore ends this, and the job must then resume as promptly as after an outage.
        if (isZklError(error, 'CLUSTER_REPLACED')) this.#failures = 0;
        await pause(signal, Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** this.#failures++));
      }
    }
    detach();
    await this.#leave();
  }

  /** Apart from `#run`, whose suspended frame every idle job keeps. */
  async #leave(): Promise<void> {
    this.#ready.reject(closedError());
    using limit = joinSignals([], LEAVE_MS);
    await untilAborted(this.#registration.remove(), limit.signal).catch(() => undefined);
    this.#sessions.leave();
  }

  async #takeTurn(session: Session, signal: AbortSignal): Promise<void> {
    const { path, instance } = this.#settings;
    noteSession(session);
    await untilAborted(this.#registration.ensure(session, this.#settings), signal);
    const queueOptions = {
      parentPath: `${path}/${RUNNERS_ZNODE}`,
      isParentRequired: true,
      prefix: LOCK_ENTRY_PREFIX,
      call: 'schedule',
      data: instance,
      // `Turn.read` does. A second watch would halve the jobs that fit after a reconnect.
      checksOwnEntry: true,
    };
    let entry = await Contender.join(session, queueOptions, signal, true);
    this.#ready.resolve();
    try {
      for (;;) {
        if (!(await watchOrPoll(session, path, signal, () => entry.untilFree(signal)))) throw lostError(path);
        const turn = new FencedJob(session, entry, path, instance);
        if ((await this.#serve(turn, signal)) === 'ran') return;
        // Rejoin before leaving, so that the next instance cannot pass too and rejoin ahead.
        entry = await Contender.join(session, queueOptions, signal, true);
        await untilAborted(turn.entry.leave(), signal);
      }
    } catch (error) {
      this.#unregisterIfUnlisted();
      entry.leave().catch(() => undefined);
      throw error;
    }
  }

  /** Keeps the record up to date until an attempt is due, and runs that or passes the turn on. */
  async #serve(turn: FencedJob, signal: AbortSignal): Promise<'ran' | 'passed'> {
    for (;;) {
      const settings = this.#settings;
      const own = await untilAborted(this.#registration.ensure(turn.session, settings), signal);
      const reading = await untilAborted(
        paced(turn.session, signal, () => turn.read(signal)),
        signal,
      );
      if (settings !== this.#settings) continue;
      if (!reading.instances.some(({ stat }) => stat.czxid === own.czxid)) throw lostError(settings.path);
      this.#noteSkew(reading);
      const stored = turn.recordOf(reading, settings);
      const decideAt = postponeSkipUntil(turn.session, stored, reading, settings);
      if (decideAt !== undefined) {
        await turn.wait(reading, decideAt, false, signal);
        continue;
      }
      const { record, wakeAt, isOnHold = false } = plan(stored, reading, settings);
      const staleMs = reading.nowMs + turn.session.timeoutMs - settings.catchUpMs;
      const move = planMove(stored, record, reading, staleMs);
      const { instanceSet } = move ?? stored;
      // The chosen instance may be missing from the queue, so each instance passes only once.
      const passAt = move && move.czxid !== own.czxid && move.id !== this.#passedFor ? move.atMs : Infinity;
      if (passAt <= reading.nowMs) {
        this.#passedFor = move?.id;
        return 'passed';
      }
      if (wakeAt === undefined) {
        const attempt = new Attempt(turn, settings, this.#stopping, this.#sessions);
        this.#task = attempt.task;
        await attempt.run(reading, { ...record, instanceSet }, () => this.#unregisterIfUnlisted());
        this.#onHealthy();
        return 'ran';
      }
      const applied = isOnHold ? { ...reading, pauses: [], requestedAt: undefined } : reading;
      if (JSON.stringify(record) !== reading.text || applied.pauses.length > 0) {
        await untilAborted(turn.commit(applied, record), signal);
        continue;
      }
      await turn.wait(reading, Math.min(wakeAt, passAt), move?.awaitsRunner ?? false, signal);
      this.#onHealthy();
      // An instance with a correct clock needs no polling, and can undo a wrong plan.
      if (this.#isSkewed) return 'passed';
    }
  }

  /**
   * Must precede the release of the queue entry. The next runner would take a remaining
   * registration for an instance that has had the job all along, and run a time when it was off.
   */
  #unregisterIfUnlisted(): void {
    if (this.#isUnlisted) void this.#registration.remove();
  }

  #onHealthy(): void {
    this.#reported = undefined;
    this.#failures = 0;
  }

  #noteSkew(reading: Reading): void {
    const wasSkewed = this.#isSkewed;
    this.#isSkewed = isSkewed(reading);
    if (wasSkewed || !this.#isSkewed) return;
    const aheadMs = reading.localMs - reading.nowMs;
    const how = `${Math.round(Math.abs(aheadMs) / 1_000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    diagnosticsOf(this.#client).report(
      { event: 'clock_skew', path: this.#settings.path },
      `This machine's clock is ${how} that of zkl's leader, which schedules follow. Correct the one that is wrong`,
      'clock_skew',
    );
  }

  #report(err: unknown): void {
    const { name, path } = this.#settings;
    const kind = isZklError(err) ? err.code : String(err);
    this.#ready.reject(err, this.session);
    if (kind === this.#reported) return;
    this.#reported = kind;
    diagnosticsOf(this.#client).report(
      { event: 'recipe_failed', path, err },
      `This instance cannot run the job ${name}, and keeps trying`,
    );
  }
}
