import { isZklError } from '../../../base/api/zkl-error.ts';
import type { Session } from '../../../client/api/session.ts';
import { ensureParent, releaseZnode, RECIPE_CALL_OPTIONS, type OwnZnode } from '../../internal/ownership/own-znode.ts';
import { isSameExpression, newRecord, type Expression } from '../record/job-record.ts';
import { INSTANCES, LISTED_DATA, RUNNERS_ZNODE, RUNNERS_DATA } from '../record/job-znodes.ts';
import type { Absences } from '../planning/unlisted-periods.ts';
import { paced } from './request-pacing.ts';
import type { JobSettings } from '../job-settings.ts';
import { rewordError, failAs } from '../../internal/reword-error.ts';

/** An instance's child of `instances`. It outlives errors, because its age has a meaning. */
export class Registration {
  readonly #createdAtMs = performance.now();
  readonly #retiring: AbortSignal;
  #stored: (OwnZnode & Expression & { readonly session: Session }) | undefined;
  #lastStep: Promise<unknown> = Promise.resolve();
  #absences: Absences | undefined;
  #hasRegistered = false;

  /**
   * @param retiring - Cancels a write that has not started, which could recreate a deleted job.
   * @param absences - Only the first znode has them, and those that replace it for an edit.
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
      return await paced(session, this.#retiring, () => this.#write(session, settings));
    });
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
    if (stored !== undefined) await releaseZnode(stored.session, stored).catch(() => undefined);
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
    if (this.#hasRegistered && previous === undefined) this.#absences = undefined;
    // The durations count back from the write's arrival, so measure them after an outage has ended.
    if (this.#absences !== undefined)
      await session.exists(path, { ...RECIPE_CALL_OPTIONS, consistency: 'linearizable', signal: this.#retiring });
    const onMs = isListed === true ? Math.round(performance.now() - this.#createdAtMs) : undefined;
    const steps = session.transaction();
    if (previous !== undefined) steps.when(previous.path, { czxid: previous.czxid }).delete(previous.path);
    steps
      .create(path, JSON.stringify(newRecord(settings)), { ifAbsent: true })
      .create(`${path}/${RUNNERS_ZNODE}`, RUNNERS_DATA, { ifAbsent: true })
      .create(`${path}/${INSTANCES}`, null, { ifAbsent: true })
      .set(`${path}/${INSTANCES}`, isListed === true ? LISTED_DATA : null)
      .create(`${path}/${INSTANCES}/instance-`, JSON.stringify({ ...fields, ...this.#absences, onMs }), {
        mode: 'ephemeralSequential',
      });
    try {
      const created = (await steps.otherwise().commit(RECIPE_CALL_OPTIONS)).results.at(-1);
      this.#hasRegistered = true;
      this.#stored =
        created?.kind === 'created'
          ? { path: created.path, czxid: created.stat.czxid, session, cron, timeZone }
          : undefined;
      if (this.#stored !== undefined) return this.#stored;
    } catch (error) {
      const parent = path.slice(0, path.lastIndexOf('/'));
      if (!isZklError(error, 'NO_NODE') || parent === '') throw rewordError('schedule', error);
      await ensureParent(session, parent).catch(failAs('schedule'));
    }
    return await this.#write(session, settings);
  }
}
