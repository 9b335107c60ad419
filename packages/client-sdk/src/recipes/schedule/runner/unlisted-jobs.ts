import { isZklError } from '../../../base/api/zkl-error.ts';
import type { Client } from '../../../client/api/client.ts';
import type { Session } from '../../../client/api/session.ts';
import { diagnosticsOf } from '../../internal/internals-of.ts';
import { pause } from '../../internal/retry.ts';
import { RECIPE_CALL_OPTIONS } from '../../internal/ownership/own-znode.ts';
import { SessionUse } from '../../internal/sessions/shared-session.ts';
import { INSTANCES, LISTED_DATA } from '../record/job-znodes.ts';
import { Schedules } from '../admin/schedules.ts';
import type { JobSettings } from '../job-settings.ts';

/** The delay between the checks of jobs that still have instances doubles within these limits. */
const CHECK_MS_MIN = 50;
const CHECK_MS_MAX = 5_000;
/** How many jobs are checked concurrently. */
const CHECKS_MAX = 100;

/** Removes the records of the jobs in a folder of `scheduleEach` that are no longer in its list. */
export class UnlistedJobs {
  readonly #client: Pick<Client, 'session'>;
  readonly #folder: JobSettings;
  readonly #stopping: AbortSignal;
  #listed: ReadonlySet<string> = new Set();
  /** The list for which the folder was last read. A job that is created later is no candidate. */
  #compared: ReadonlySet<string> = this.#listed;
  readonly #candidates = new Set<string>();
  /** When jobs left this instance's own list, on the steady clock. */
  readonly #droppedAt = new Map<string, number>();
  /** Since when other candidates have had no instance, as seen in one session. */
  readonly #unused = new Map<string, { readonly state: string; readonly sinceMs: number }>();
  #isRunning = false;
  #delayMs = CHECK_MS_MIN;

  constructor(client: Pick<Client, 'session'>, folder: JobSettings, stopping: AbortSignal) {
    this.#client = client;
    this.#folder = folder;
    this.#stopping = stopping;
  }

  /** Removes all other jobs in the background, each once it has no instance. */
  keepOnly(listed: ReadonlySet<string>): void {
    for (const name of this.#listed) if (!listed.has(name)) this.#droppedAt.set(name, performance.now());
    for (const name of listed) this.#forget(name);
    this.#listed = listed;
    this.#delayMs = CHECK_MS_MIN;
    if (!this.#isRunning) void this.#run();
  }

  /** When a job left the list, on the steady clock, unless its record is known to be gone. */
  droppedAt(name: string): number | undefined {
    return this.#droppedAt.get(name);
  }

  /** For the instance that has just left a job. Never rejects. */
  async onLeft(session: Session, name: string): Promise<void> {
    if (this.#listed.has(name)) return;
    // A check may have found no record while this instance's registration was still creating it.
    if (!this.#droppedAt.has(name)) this.#droppedAt.set(name, performance.now());
    this.#candidates.add(name);
    await this.#check(session, name).catch(() => undefined);
    if (this.#candidates.has(name) && !this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    const { name, path } = this.#folder;
    const use = new SessionUse(this.#client, this.#folder);
    this.#isRunning = true;
    try {
      for (;;) {
        await use.retry(this.#stopping, (session) => this.#checkAll(session));
        if (this.#candidates.size === 0 && this.#compared === this.#listed) return;
        await pause(this.#stopping, this.#delayMs);
        this.#delayMs = Math.min(CHECK_MS_MAX, 2 * this.#delayMs);
      }
    } catch (err) {
      if (!this.#stopping.aborted)
        diagnosticsOf(this.#client).report(
          { event: 'recipe_failed', path, err },
          `This instance cannot remove the unlisted jobs of ${name}. The next call of set tries again`,
        );
    } finally {
      this.#isRunning = false;
      use.leave();
    }
  }

  async #checkAll(session: Session): Promise<void> {
    const listed = this.#listed;
    if (this.#compared !== listed) {
      for (const name of this.#droppedAt.keys()) this.#candidates.add(name);
      try {
        for await (const { name } of session.children(this.#folder.path, {
          ...RECIPE_CALL_OPTIONS,
          signal: this.#stopping,
        }))
          if (!listed.has(name)) this.#candidates.add(name);
      } catch (error) {
        if (!isZklError(error, 'NO_NODE')) throw error;
      }
      this.#compared = listed;
    }
    const names = [...this.#candidates];
    while (names.length > 0) await Promise.all(names.splice(0, CHECKS_MAX).map((name) => this.#check(session, name)));
  }

  /** Reads first, so that waiting for another instance writes nothing. */
  async #check(session: Session, name: string): Promise<void> {
    const { path } = this.#folder;
    const options = { signal: this.#stopping };
    try {
      const instances = await session.get(`${path}/${name}/${INSTANCES}`, options);
      if (instances.text() === LISTED_DATA && !this.#listed.has(name)) {
        if (instances.stat.numChildren > 0 || !this.#isAbandoned(session, name, instances.stat.cversion)) return;
        await new Schedules(session, path).remove(name, options);
      }
    } catch (error) {
      if (isZklError(error, 'NOT_EMPTY')) return;
      // A definition with an invalid name has no record either.
      if (!isZklError(error, 'NO_NODE') && !isZklError(error, 'BAD_ARGUMENTS')) throw error;
    }
    this.#forget(name);
  }

  /**
   * A job that this instance never had may be newer than its list. After an outage no job has an
   * instance, so those that know it get two session timeouts to return.
   */
  #isAbandoned(session: Session, name: string, cversion: number): boolean {
    if (this.#droppedAt.has(name)) return true;
    const state = `${session.id} ${cversion}`;
    if (this.#unused.get(name)?.state !== state) this.#unused.set(name, { state, sinceMs: performance.now() });
    return performance.now() - this.#unused.get(name)!.sinceMs >= 2 * session.timeoutMs;
  }

  #forget(name: string): void {
    this.#candidates.delete(name);
    this.#droppedAt.delete(name);
    this.#unused.delete(name);
  }
}
