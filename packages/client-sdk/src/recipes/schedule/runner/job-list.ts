import { isZklError, type ZklError } from '../../../base/api/zkl-error.ts';
import { badArguments, onlyKnown, describeValue } from '../../../base/options/validate.ts';
import { onAbort } from '../../../base/signals/on-abort.ts';
import type { Client } from '../../../client/api/client.ts';
import { diagnosticsOf, internalsOf, untilClosing } from '../../internal/internals-of.ts';
import { RECIPE_CALL_OPTIONS } from '../../internal/ownership/own-znode.ts';
import { SessionUse } from '../../internal/sessions/shared-session.ts';
import { reportJob } from './job-telemetry.ts';
import { reserveJob } from './duplicate-jobs.ts';
import { parseRecord, type Expression } from '../record/job-record.ts';
import { readJob } from '../record/job-znodes.ts';
import { AbsenceLog } from '../planning/unlisted-periods.ts';
import { Runner } from './runner.ts';
import { jobSettingsOf, type JobSettings, type ScheduledRun, type ScheduleOptions } from '../job-settings.ts';
import { timetableOf } from '../cron/timetable.ts';
import { UnlistedJobs } from './unlisted-jobs.ts';

/** Options of `scheduleEach`, which apply to all its jobs. */
export type ScheduleEachOptions = Omit<ScheduleOptions, 'cron'>;

/** One job of `scheduleEach`. */
export interface JobDefinition {
  /** Its name within the folder, without a slash, such as the id of a tenant. */
  readonly name: string;
  readonly cron: string;
  /** Default: that of the options. */
  readonly timeZone?: string | null | undefined;
}

/** The argument of the function of `scheduleEach`. */
export interface NamedRun extends ScheduledRun {
  /** The `name` of the job's definition. */
  readonly name: string;
}

export const DEFINITION_FIELDS: readonly string[] = ['name', 'cron', 'timeZone'];

/** Ten times what the servers' default limits allow. A longer list would exhaust the process. */
const JOBS_MAX = 100_000;

interface Entry {
  readonly definition: JobDefinition;
  /** Has the last valid definition, if there was one. */
  runner: Runner | undefined;
  readonly error?: ZklError;
  /** The stored expression is being read. */
  isRestoring?: boolean;
}

/** The runners of one call of `scheduleEach`. */
export class JobList {
  readonly #client: Pick<Client, 'session'>;
  readonly #folder: JobSettings;
  readonly #options: ScheduleEachOptions;
  readonly #fn: (run: NamedRun) => unknown;
  readonly #closing = new AbortController();
  readonly #stopping: AbortSignal;
  readonly #entries = new Map<string, Entry>();
  /**
   * Each with the function that frees its job's name. Includes those of unlisted jobs whose last
   * attempt is still running.
   */
  readonly #runners = new Map<Runner, () => void>();
  readonly #unlisted: UnlistedJobs;
  readonly #absences = new AbsenceLog();

  constructor(
    client: Pick<Client, 'session'>,
    folder: string,
    options: ScheduleEachOptions,
    fn: (run: NamedRun) => unknown,
  ) {
    const instance = internalsOf(client).name || 'unnamed';
    // The folder is validated like a job, so that a wrong option throws before the first `set`.
    this.#folder = jobSettingsOf(folder, { ...options, cron: '@daily' }, fn as JobSettings['fn'], instance);
    // The slash tells the list from a job that has the folder's name.
    onAbort(this.#closing.signal, reserveJob(client, { name: `the list ${folder}`, path: `${this.#folder.path}/` }));
    this.#client = client;
    this.#options = options;
    this.#fn = fn;
    this.#stopping = untilClosing(client, this.#closing.signal);
    this.#unlisted = new UnlistedJobs(client, this.#folder, this.#stopping);
  }

  set(definitions: readonly JobDefinition[]): ReadonlyMap<string, ZklError> {
    const names = namesOf(definitions);
    const errors = new Map<string, ZklError>();
    if (this.#stopping.aborted) return errors;
    for (const { name, cron, timeZone } of definitions) {
      const entry = this.#define({ name, cron, timeZone });
      this.#entries.set(name, entry);
      if (entry.error !== undefined) errors.set(name, entry.error);
      if (entry.runner === undefined && entry.isRestoring !== true) void this.#restore(entry);
    }
    for (const [name, { runner }] of this.#entries) {
      if (names.has(name)) continue;
      this.#entries.delete(name);
      if (runner !== undefined) void this.#retire(name, runner);
    }
    this.#unlisted.keepOnly(names);
    this.#absences.keepOnly((name) => names.has(name) || this.#unlisted.droppedAt(name) !== undefined);
    return errors;
  }

  async close(reason?: Error): Promise<void> {
    this.#closing.abort(reason);
    for (const freeName of this.#runners.values()) freeName();
    await Promise.all([...this.#runners.keys()].map((runner) => runner.untilStopped()));
  }

  #define(definition: JobDefinition): Entry {
    const { name, cron, timeZone } = definition;
    const known = this.#entries.get(name);
    if (known !== undefined && known.definition.cron === cron && known.definition.timeZone === timeZone) return known;
    try {
      const settings = this.#settingsOf(definition);
      known?.runner?.update(reportJob(this.#client, settings));
      return { definition, runner: known?.runner ?? this.#start(name, settings, this.#unlisted.droppedAt(name)) };
    } catch (error) {
      if (!isZklError(error, 'BAD_ARGUMENTS')) throw error;
      const effect = known?.runner === undefined ? 'runs it only if zkl has a previous one' : 'keeps the previous one';
      diagnosticsOf(this.#client).report(
        { event: 'recipe_failed', path: this.#folder.path, err: error },
        `The definition of the job ${describeValue(name)} in ${this.#folder.name} is invalid, so this instance ${effect}`,
      );
      return { definition, runner: known?.runner, error };
    }
  }

  #start(name: string, settings: JobSettings, droppedAt: number | undefined): Runner {
    const freeName = reserveJob(this.#client, settings);
    const absences = this.#absences.onListed(name, droppedAt);
    const runner = new Runner(this.#client, reportJob(this.#client, settings), this.#stopping, absences);
    this.#runners.set(runner, freeName);
    return runner;
  }

  /** Runs a job of which this instance has seen no valid definition, if the cluster has one. */
  async #restore(entry: Entry): Promise<void> {
    const { name } = entry.definition;
    const droppedAt = this.#unlisted.droppedAt(name);
    entry.isRestoring = true;
    try {
      const settings = this.#settingsOf({ name, cron: this.#folder.cron });
      const stored = await this.#readExpression(settings.path);
      if (stored === undefined || this.#entries.get(name) !== entry || this.#stopping.aborted) return;
      // Throws if it is invalid. One that is only ambiguous keeps the times that the job has had.
      timetableOf(stored);
      entry.runner = this.#start(name, { ...settings, cron: stored.cron, timeZone: stored.timeZone }, droppedAt);
    } catch (err) {
      // With an invalid name or stored expression there is no previous definition to run.
      if (this.#stopping.aborted || isZklError(err, 'BAD_ARGUMENTS')) return;
      diagnosticsOf(this.#client).report(
        { event: 'recipe_failed', path: this.#folder.path, err },
        `This instance cannot read the previous definition of the job ${describeValue(name)}. The next call of set tries again`,
      );
    } finally {
      entry.isRestoring = false;
    }
  }

  async #readExpression(path: string): Promise<Expression | undefined> {
    const signal = this.#stopping;
    const use = new SessionUse(this.#client, this.#folder);
    try {
      const job = await use.retry(signal, (session) => readJob(session, path, { ...RECIPE_CALL_OPTIONS, signal }));
      // An edit during a run is not in the record yet, and must not be undone.
      return job && (job.instances.at(-1) ?? parseRecord(job.text, path));
    } finally {
      use.leave();
    }
  }

  #settingsOf({ name, cron, timeZone }: JobDefinition): JobSettings {
    const folder = this.#folder;
    const options = { ...this.#options, cron, timeZone: timeZone ?? folder.timeZone, path: folder.path };
    // A copy of the argument would take its signal.
    const settings = jobSettingsOf(name, options, (run) => this.#fn(Object.assign(run, { name })), folder.instance);
    return { ...settings, name: `${folder.name}/${name}`, isListed: true };
  }

  async #retire(name: string, runner: Runner): Promise<void> {
    this.#runners.get(runner)!();
    await runner.retire();
    this.#runners.delete(runner);
    if (runner.session !== undefined) await this.#unlisted.onLeft(runner.session, name);
  }
}

/** A list of the wrong shape must not be taken for one from which all jobs were deleted. */
function namesOf(definitions: unknown): Set<string> {
  const hint = "No job was changed. Pass a list such as [{ name: 'acme', cron: '0 3 * * *' }]";
  if (!Array.isArray(definitions)) throw badArguments(`Invalid list of jobs: ${describeValue(definitions)}`, hint);
  if (definitions.length > JOBS_MAX)
    throw badArguments(
      `The list has ${definitions.length} jobs, and the limit is ${JOBS_MAX}`,
      'No job was changed. Schedule one job that finds the rows which are due instead',
    );
  const names = new Set<string>();
  for (const definition of definitions as readonly (JobDefinition | null)[]) {
    if (typeof definition?.name !== 'string')
      throw badArguments(
        `The name of the job at index ${names.size} is not a string: ${describeValue(definition?.name)}`,
        hint,
      );
    if (names.has(definition.name))
      throw badArguments(`The list has the job ${describeValue(definition.name)} twice`, hint);
    onlyKnown('A job definition', definition, DEFINITION_FIELDS);
    names.add(definition.name);
  }
  return names;
}
