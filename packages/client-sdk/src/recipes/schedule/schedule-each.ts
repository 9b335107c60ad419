import { isZklError, type ZklError } from '../../base/api/zkl-error.js';
import { checkClient, checkSetupArguments } from '../../base/options/call-arguments.js';
import { badArguments, onlyKnown, show } from '../../base/options/validate.js';
import type { Client } from '../../client/api/client.js';
import { outsideTasks } from '../../engine/work/tasks.js';
import { diagnosticsOf, internalsOf, untilClosing } from '../internal/internals-of.js';
import { announce } from './announce.js';
import { trackJob } from './duplicates.js';
import { Runner } from './runner.js';
import { OPTIONS, settingsOf, type JobSettings, type ScheduledRun, type ScheduleOptions } from './settings.js';
import { UnlistedJobs } from './unlisted-jobs.js';

/** Options of {@link scheduleEach}, which apply to all its jobs. */
export type ScheduleEachOptions = Omit<ScheduleOptions, 'cron'>;

/** One job of {@link scheduleEach}. */
export interface JobDefinition {
  /** Its name within the folder, without a slash, such as the id of a tenant. */
  readonly name: string;
  readonly cron: string;
  /** Default: that of the options. */
  readonly timeZone?: string | null | undefined;
}

/** The argument of the function of {@link scheduleEach}. */
export interface NamedRun extends ScheduledRun {
  /** The `name` of the job's definition. */
  readonly name: string;
}

/** This process's instance of a list of jobs. Closing the client closes it too. */
export interface ScheduledJobs extends AsyncDisposable {
  /**
   * Replaces this instance's whole list, also during an outage. It interrupts no run, and an
   * unchanged job costs no write. A job that is left out is deleted with its record, once no
   * instance has it. After a close, this has no effect.
   *
   * @returns The errors of invalid definitions by name, which are also logged. Those jobs stay as
   *   they were, and the rest of the list applies.
   * @throws {@link BadArgumentsError} unless this is an array of objects with distinct names and no
   *   unknown fields. Nothing has changed then.
   */
  set(definitions: readonly JobDefinition[]): ReadonlyMap<string, ZklError>;
  /** Stops this instance as a shutdown does, and resolves when its functions have finished. */
  close(): Promise<void>;
}

/**
 * Like `schedule`, for a list of jobs that changes while the service runs, such as one for each
 * tenant. Every instance passes the whole list to `set`, at its start and after changes.
 *
 * Guarantees: those of `schedule` for each job, until it is deleted. Not guaranteed: that a change
 * applies before all instances have received it.
 *
 * @param folder - The jobs are named `FOLDER/NAME`. Give each list its own folder.
 * @throws {@link BadArgumentsError} for an invalid folder, zone or option.
 *
 * @example
 * ```ts
 * import { createClient, scheduleEach } from '@zkl/client-sdk';
 *
 * const client = createClient('zkl://127.0.0.1:7001');
 * const jobs = scheduleEach(client, 'reports', {}, ({ name }) => console.log(name));
 * jobs.set([{ name: 'acme', cron: '0 3 * * *', timeZone: 'Europe/Berlin' }]);
 * ```
 */
export function scheduleEach(
  client: Pick<Client, 'session'>,
  folder: string,
  options: ScheduleEachOptions,
  fn: (run: NamedRun) => unknown,
): ScheduledJobs {
  checkClient('scheduleEach', client, 'session');
  checkSetupArguments('scheduleEach(client, folder, options, fn)', options, arguments[4]);
  if (typeof options !== 'object' || options === null)
    throw badArguments(`Invalid options for scheduleEach: ${show(options)}`, 'Pass {} for the defaults');
  onlyKnown(
    'scheduleEach',
    options,
    OPTIONS.filter((option) => option !== 'cron'),
  );
  const list = new JobList(client, folder, { ...options }, fn);
  const close = (): Promise<void> => list.close();
  return { set: (definitions) => outsideTasks(() => list.set(definitions)), close, [Symbol.asyncDispose]: close };
}

interface Entry {
  readonly definition: JobDefinition;
  /** Has the last valid definition, if there was one. */
  readonly runner: Runner | undefined;
  readonly error?: ZklError;
}

class JobList {
  readonly #client: Pick<Client, 'session'>;
  readonly #folder: JobSettings;
  readonly #options: ScheduleEachOptions;
  readonly #fn: (run: NamedRun) => unknown;
  readonly #closing = new AbortController();
  readonly #stopping: AbortSignal;
  readonly #entries = new Map<string, Entry>();
  /** Includes those of unlisted jobs whose last attempt is still running. */
  readonly #runners = new Set<Runner>();
  readonly #unlisted: UnlistedJobs;
  readonly #untrack: () => void;

  constructor(
    client: Pick<Client, 'session'>,
    folder: string,
    options: ScheduleEachOptions,
    fn: (run: NamedRun) => unknown,
  ) {
    const instance = internalsOf(client).name || 'unnamed';
    // The folder is validated like a job, so that a wrong option throws before the first `set`.
    this.#folder = settingsOf(folder, { ...options, cron: '@daily' }, fn as JobSettings['fn'], instance);
    this.#client = client;
    this.#options = options;
    this.#fn = fn;
    this.#stopping = untilClosing(client, this.#closing.signal);
    this.#unlisted = new UnlistedJobs(client, this.#folder, this.#stopping);
    this.#untrack = trackJob(client, this.#folder);
  }

  set(definitions: readonly JobDefinition[]): ReadonlyMap<string, ZklError> {
    const names = namesOf(definitions);
    const errors = new Map<string, ZklError>();
    if (this.#stopping.aborted) return errors;
    for (const { name, cron, timeZone } of definitions) {
      const entry = this.#define({ name, cron, timeZone });
      this.#entries.set(name, entry);
      if (entry.error !== undefined) errors.set(name, entry.error);
    }
    for (const [name, { runner }] of this.#entries) {
      if (names.has(name)) continue;
      this.#entries.delete(name);
      if (runner !== undefined) void this.#retire(name, runner);
    }
    this.#unlisted.keepOnly(names);
    return errors;
  }

  async close(): Promise<void> {
    this.#untrack();
    this.#closing.abort();
    await Promise.all([...this.#runners].map((runner) => runner.close()));
  }

  #define(definition: JobDefinition): Entry {
    const { name, cron, timeZone } = definition;
    const known = this.#entries.get(name);
    if (known !== undefined && known.definition.cron === cron && known.definition.timeZone === timeZone) return known;
    try {
      const settings = this.#settingsOf(definition);
      known?.runner?.update(settings);
      const runner = known?.runner ?? new Runner(this.#client, settings, this.#unlisted.offMsOf(name));
      this.#runners.add(runner);
      return { definition, runner };
    } catch (error) {
      if (!isZklError(error, 'BAD_ARGUMENTS')) throw error;
      const effect = known?.runner === undefined ? 'does not run it' : 'keeps the previous one';
      diagnosticsOf(this.#client).report(
        { event: 'recipe_failed', path: this.#folder.path, err: error },
        `The definition of the job ${show(name)} in ${this.#folder.name} is invalid, so this instance ${effect}`,
      );
      return { definition, runner: known?.runner, error };
    }
  }

  #settingsOf({ name, cron, timeZone }: JobDefinition): JobSettings {
    const folder = this.#folder;
    const options = { ...this.#options, cron, timeZone: timeZone ?? folder.timeZone, path: folder.path };
    // A copy of the argument would take its signal.
    const settings = settingsOf(name, options, (run) => this.#fn(Object.assign(run, { name })), folder.instance);
    return announce(this.#client, { ...settings, name: `${folder.name}/${name}`, isListed: true }, cron);
  }

  async #retire(name: string, runner: Runner): Promise<void> {
    await runner.retire();
    this.#runners.delete(runner);
    if (runner.session !== undefined) await this.#unlisted.onLeft(runner.session, name);
  }
}

/** A list of the wrong shape must not be taken for one from which all jobs were deleted. */
function namesOf(definitions: unknown): Set<string> {
  const hint = "No job was changed. Pass a list such as [{ name: 'acme', cron: '0 3 * * *' }]";
  if (!Array.isArray(definitions)) throw badArguments(`Invalid list of jobs: ${show(definitions)}`, hint);
  const names = new Set<string>();
  for (const definition of definitions as readonly (JobDefinition | null)[]) {
    if (typeof definition?.name !== 'string')
      throw badArguments(`The name of the job at index ${names.size} is not a string: ${show(definition?.name)}`, hint);
    if (names.has(definition.name)) throw badArguments(`The list has the job ${show(definition.name)} twice`, hint);
    onlyKnown('A job definition', definition, ['name', 'cron', 'timeZone']);
    names.add(definition.name);
  }
  return names;
}
