import { isZklError } from '../../base/api/zkl-error.js';
import type { Session } from '../../client/api/session.js';
import { ensureFolder, giveBack, PATIENTLY, type OwnZnode } from '../internal/own-znode.js';
import { pause } from '../internal/lasting.js';
import { isSameExpression, newRecord, type Expression } from './job-record.js';
import { INSTANCES, LISTED_DATA, RUNNERS, RUNNERS_DATA } from './job-znodes.js';
import type { Absences } from './off-period.js';
import { paced } from './pacing.js';
import type { JobSettings } from './settings.js';

/** How much later than this instance the others may reconnect after an outage. */
const RECONNECT_SPREAD_MS = 3_000;

/** When the first job began to register with each session, by `performance.now()`. */
const firstUses = new WeakMap<Session, number>();

/** An instance's child of `instances`. It outlives errors, because its age has a meaning. */
export class Registration {
  readonly #createdAtMs = performance.now();
  readonly #retiring: AbortSignal;
  #stored: (OwnZnode & Expression & { readonly session: Session }) | undefined;
  #lastStep: Promise<unknown> = Promise.resolve();
  #absences: Absences | undefined;

  /**
   * @param retiring - Cancels a write that has not started, which could recreate a deleted job.
   * @param absences - Only the first znode has them.
   */
  constructor(retiring: AbortSignal, absences: Absences | undefined) {
    this.#retiring = retiring;
    this.#absences = absences;
  }

  /**
   * Registers the instance, unless it is registered with this session and expression. A new
   * expression gets a new znode, because the expression of the newest one applies.
   */
  ensure(session: Session, settings: JobSettings): Promise<OwnZnode> {
    return this.#inOrder(async () => {
      const stored = this.#stored;
      if (stored?.session === session && isSameExpression(stored, settings)) return stored;
      const delayMs = this.#delayMs(session);
      if (delayMs > 0) await pause(this.#retiring, delayMs);
      return await paced(session, this.#retiring, () => this.#write(session, settings));
    });
  }

  /**
   * An outage can have ended the registrations of the instances that kept the job. An absence that
   * was registered ahead of their new ones would count for all (tenants' simulation, seed 474).
   */
  #delayMs(session: Session): number {
    const firstUseMs = firstUses.get(session) ?? performance.now();
    firstUses.set(session, firstUseMs);
    const offMs = this.#absences?.offMs;
    const isNewSession = offMs !== undefined && firstUseMs > this.#createdAtMs - offMs;
    return isNewSession ? firstUseMs + RECONNECT_SPREAD_MS - performance.now() : 0;
  }

  /** Deletes the znode ahead of the session's later writes. Never rejects. */
  remove(): Promise<void> {
    const deleting = this.#delete();
    // A write that is under way creates another znode.
    return this.#inOrder(() => deleting.then(() => this.#delete()));
  }

  async #delete(): Promise<void> {
    const stored = this.#stored;
    this.#stored = undefined;
    if (stored !== undefined) await giveBack(stored.session, stored).catch(() => undefined);
  }

  #inOrder<T>(step: () => Promise<T>): Promise<T> {
    const result = this.#lastStep.then(step);
    this.#lastStep = result.catch(() => undefined);
    return result;
  }

  /** A new job's times count from this write, whenever a runner first reads it. */
  async #write(session: Session, settings: JobSettings): Promise<OwnZnode> {
    const { path, instance, cron, timeZone, isListed } = settings;
    const fields = { name: instance, cron, timeZone };
    const previous = this.#stored?.session === session ? this.#stored : undefined;
    // The durations count back from the write's arrival, so measure them after an outage has ended.
    if (this.#absences !== undefined)
      await session.exists(path, { ...PATIENTLY, consistency: 'linearizable', signal: this.#retiring });
    const onMs = isListed === true ? Math.round(performance.now() - this.#createdAtMs) : undefined;
    const steps = session.transaction();
    if (previous !== undefined) steps.when(previous.path, { czxid: previous.czxid }).delete(previous.path);
    steps
      .create(path, JSON.stringify(newRecord(settings)), { ifAbsent: true })
      .create(`${path}/${RUNNERS}`, RUNNERS_DATA, { ifAbsent: true })
      .create(`${path}/${INSTANCES}`, null, { ifAbsent: true })
      .set(`${path}/${INSTANCES}`, isListed === true ? LISTED_DATA : null)
      .create(`${path}/${INSTANCES}/instance-`, JSON.stringify({ ...fields, ...this.#absences, onMs }), {
        mode: 'ephemeralSequential',
      });
    try {
      const created = (await steps.commit(PATIENTLY)).results.at(-1);
      this.#absences = undefined;
      this.#stored =
        created?.kind === 'created'
          ? { path: created.path, czxid: created.stat.czxid, session, cron, timeZone }
          : undefined;
      if (this.#stored !== undefined) return this.#stored;
    } catch (error) {
      const parent = path.slice(0, path.lastIndexOf('/'));
      if (!isZklError(error, 'NO_NODE') || parent === '') throw error;
      await ensureFolder(session, parent);
    }
    return await this.#write(session, settings);
  }
}
