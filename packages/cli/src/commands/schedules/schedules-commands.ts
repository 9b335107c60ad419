import { posix } from 'node:path';
import { isZklError, type CallOptions } from '@zkl/client-sdk';
import { isFailure, listJobs, openFailure, SCHEDULES_PATH } from '@zkl/client-sdk/internal/tools';
import { Schedules, type JobStatus } from '@zkl/client-sdk/recipes/schedule';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.ts';
import type { OptionValues } from '../../framework/option-values.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { CommandError, EXIT_FAILED, EXIT_OK, UsageError } from '../../output/explain-error.ts';
import { formatJob, formatJobs, formatLongRun, formatProblems, jsonJob, formatTime } from '../../output/job-tables.ts';
import type { JsonObject, Output } from '../../output/output.ts';
import { countOf } from '../../output/stat.ts';

export const pathOption = {
  flags: '--path <path>',
  summary: 'the parent znode of the jobs (default: /schedules)',
  type: 'znode',
} as const satisfies OptionSpec;

const showOptions = [
  { flags: '--check', summary: 'print only problems; exit with 1 if there is one, or if no job is found' },
  { ...pathOption, summary: 'the parent znode of the jobs (default: list all that you may read)' },
] as const satisfies readonly OptionSpec[];

/** The commands that show and control the scheduled jobs of all clients. */
export const schedulesCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'schedules',
    args: '[name]',
    summary: 'show the scheduled jobs, or one with its instances and recent runs',
    explanation:
      "Shows the jobs of `zkl schedule` and of the SDK's `schedule`, with times in UTC. A job has a " +
      'problem if it has failed, is overdue, has no instance or a damaged record, or if its instances have ' +
      'had different expressions for over an hour. A job in a subfolder is named FOLDER/NAME, and ' +
      'one outside /schedules by its full path. With --json, ' +
      "each job is one line with the fields of the SDK's JobStatus, and a list ends with a summary. " +
      'To end a run that hangs, use `zkl schedules cancel NAME`.',
    examples: ['schedules', 'schedules backup', 'schedules --check'],
    options: showOptions,
    run: show,
  }),
  action('run', run, {
    summary: 'run a job now, even if it is paused',
    explanation:
      'Stores the request, and does not wait for the run. If a run is due or waits for a retry, that one starts. ' +
      'Any other run is for the present time: to repeat a time that has failed, use `schedules retry`.',
  }),
  action('retry', retry, {
    args: '<name> [time]',
    summary: 'repeat the time of a job that has failed, even if the job is paused',
    explanation:
      'The run gets the scheduled time of the failed one, and so its idempotency key, and all its attempts. ' +
      'Without a time, it is the failure that --check reports. The command does not wait for the run.',
    examples: ['schedules retry backup', 'schedules retry backup 2026-01-31T03:00:00Z'],
  }),
  action(
    'pause',
    call('pause', (name) => `paused ${name}: no further attempt starts`),
    {
      summary: 'pause a job and drop a requested run; a running attempt continues',
    },
  ),
  action(
    'resume',
    call('resume', (name) => `resumed ${name}`),
    {
      summary: 'resume a paused job; the times of the pause are skipped',
    },
  ),
  action(
    'remove',
    call('remove', (name) => `removed ${name} with its record`),
    {
      summary: 'delete a job with its record, once it has no instance',
    },
  ),
];

/** Performs a command, and resolves with its text and its further JSON fields. */
type Action = (
  schedules: Schedules,
  args: readonly string[],
  options: CallOptions,
) => Promise<{ readonly text: string } & JsonObject>;

function action(
  word: string,
  perform: Action,
  help: Pick<CommandSpec, 'summary'> & Partial<Pick<CommandSpec, 'args' | 'explanation' | 'examples'>>,
): CommandSpec {
  const command = `schedules ${word}`;
  return defineCommand({
    args: '<name>',
    ...help,
    name: command,
    options: [pathOption],
    isWrite: true,
    unknownHint: 'Look at the job with `schedules NAME` before you repeat the command.',
    run: async (context, args, options) => {
      refuseCheck(command, options);
      const { schedules, name } = await locate(context, args[0] ?? '', options.path);
      const { text, ...fields } = await perform(schedules, [name, ...args.slice(1)], callOptions(context));
      context.output.answer({ command, name: args[0] ?? '', ...fields }, () => text);
    },
  });
}

/** The parent command accepts --check, which a user of `apply` may take for a dry run. */
export function refuseCheck(command: string, options: object): void {
  if ('check' in options) throw new UsageError(`\`${command}\` has no --check`, 'Use `schedules NAME --check`.');
}

/** For a subcommand without arguments: before it existed, those words showed a job of its name. */
export async function showJobNamedLike(
  context: Context,
  word: string,
  options: OptionValues<typeof showOptions>,
): Promise<number> {
  try {
    return await show(context, [word], options);
  } catch (error) {
    if (!isZklError(error, 'NO_NODE')) throw error;
    const message = `\`schedules ${word}\` needs an argument, and there is no job named "${word}" to show`;
    throw new CommandError('NO_NODE', message, `See \`help schedules ${word}\`.`);
  }
}

/** Parses a scheduled time as `schedules NAME` shows it. */
export function parseTime(
  time: string | undefined,
  hint = 'Copy one from `schedules NAME`, such as 2026-01-31T03:00:00Z.',
): Date | undefined {
  if (time === undefined) return undefined;
  // Without a zone, the time would be a local one, while all that are shown are in UTC.
  if (/T.*(Z|[+-]\d\d:\d\d)$/.test(time) && Date.parse(time) >= 0) return new Date(time);
  throw new UsageError(`invalid time: ${escapeName(time)}`, hint);
}

function call(method: 'pause' | 'resume' | 'remove', describe: (name: string) => string): Action {
  return async (schedules, [name = ''], options) => {
    await schedules[method](name, options);
    return { text: describe(escapeName(name)) };
  };
}

const AFTER_REQUEST = 'it starts as soon as an instance can run it, and `schedules NAME` shows its outcome';

async function run(...[schedules, [name = ''], options]: Parameters<Action>): ReturnType<Action> {
  // The request needs no grant to read, and reports any other error itself.
  const job = await schedules.get(name, options).catch(() => undefined);
  await schedules.runNow(name, options);
  const text = `requested a run of ${escapeName(name)}: ${AFTER_REQUEST}`;
  const failure = openFailure(job?.runs.toReversed() ?? []);
  if (failure === undefined) return { text };
  const time = formatTime(failure.scheduledAt);
  return {
    text: `${text}\nIt does not repeat the run that has failed. For that, use \`schedules retry NAME ${time}\`.`,
  };
}

async function retry(...[schedules, [name = '', time], options]: Parameters<Action>): ReturnType<Action> {
  const scheduledAt = parseTime(time);
  const failed = failedTimes(await schedules.get(name, options));
  const repeated = await schedules.retry(name, { ...options, scheduledAt });
  const lines = [`requested a retry of ${escapeName(name)} for ${formatTime(repeated)}: ${AFTER_REQUEST}`];
  const others = failed.filter((each) => each.getTime() !== repeated.getTime());
  // One success clears the problem, so nothing else would remind the operator of these.
  if (others.length > 0)
    lines.push(`These times have failed too. To repeat one, name it afterwards: ${others.map(formatTime).join(', ')}`);
  return { text: lines.join('\n'), scheduledAt: repeated.toISOString() };
}

/** The times whose latest outcome is a failure, newest first. */
function failedTimes({ runs }: JobStatus): Date[] {
  const latest = new Map(runs.toReversed().map((each) => [each.scheduledAt.getTime(), each]));
  const failed = [...latest.values()].filter(isFailure);
  return failed.map(({ scheduledAt }) => scheduledAt).reverse();
}

/** Resolves a name as the list shows it, which may be a full path. */
export async function locate(
  { connection }: Context,
  name: string,
  path: string | undefined,
): Promise<{ readonly schedules: Schedules; readonly name: string }> {
  const client = await connection.client();
  return path === undefined && name.startsWith('/')
    ? { schedules: new Schedules(client, posix.dirname(name)), name: posix.basename(name) }
    : { schedules: new Schedules(client, path), name };
}

interface Listing {
  readonly jobs: readonly JobStatus[];
  /** Why the alerts may count further jobs. */
  readonly limit?: string | undefined;
}

async function readOne(context: Context, given: string, path: string | undefined): Promise<JobStatus> {
  const { schedules, name } = await locate(context, given, path);
  return { ...(await schedules.get(name, callOptions(context))), name: given };
}

async function readAll(context: Context, path: string | undefined): Promise<Listing> {
  const client = await context.connection.client();
  const options = callOptions(context);
  if (path !== undefined) return { jobs: await new Schedules(client, path).list(options) };
  const { jobs, isPartial } = await listJobs(client, undefined, options, Date.now);
  // A caller who may read no job must get NO_AUTH, and not an empty list.
  if (isPartial && jobs.length === 0) await client.exists(SCHEDULES_PATH, options);
  return { jobs, limit: isPartial ? 'within your grants' : undefined };
}

async function show(
  context: Context,
  [name]: readonly string[],
  options: OptionValues<typeof showOptions>,
): Promise<number> {
  const { output } = context;
  const isCheck = options.check === true;
  // A closed standard output ends the process with this code. The result of `main` replaces it.
  if (isCheck) process.exitCode ??= EXIT_FAILED;
  const { path } = options;
  const job = name === undefined ? undefined : await readOne(context, name, path);
  if (job !== undefined && !isCheck) {
    output.answer({ command: 'schedules', ...jsonJob(job) }, () => formatJob(job, output.style, output.columns));
    return EXIT_OK;
  }
  const listing = job === undefined ? await readAll(context, path) : { jobs: [job] };
  const { jobs } = listing;
  // A wrong path or cluster must not look healthy.
  if (isCheck && jobs.length === 0)
    throw new CommandError('NO_JOBS', `there are ${summarize(listing, path)}`, 'Check --path and --endpoints.');
  showList(output, path, listing, isCheck);
  return isCheck && jobs.some(hasProblems) ? EXIT_FAILED : EXIT_OK;
}

function hasProblems({ problems }: JobStatus): boolean {
  return problems.length > 0;
}

function summarize({ jobs, limit }: Listing, path: string | undefined): string {
  const note = limit === undefined ? '' : ` (${limit})`;
  if (jobs.length === 0) return path === undefined ? `no jobs${note}` : `no jobs under ${escapeName(path)}`;
  const paused = jobs.filter(({ isPaused }) => isPaused).length;
  const problems = `${jobs.filter(hasProblems).length || 'none'} with problems`;
  return `${countOf(jobs.length, 'job')}, ${problems}${paused > 0 ? `, ${paused} paused` : ''}${note}`;
}

function showList(output: Output, path: string | undefined, listing: Listing, onlyProblems: boolean): void {
  const { jobs, limit } = listing;
  const troubled = jobs.filter(hasProblems);
  if (output.json)
    for (const job of onlyProblems ? troubled : jobs)
      output.answer({ command: 'schedules', ...jsonJob(job) }, () => '');
  const counts = { jobs: jobs.length, withProblems: troubled.length, ...(limit !== undefined && { isPartial: true }) };
  output.answer({ command: 'schedules', path: path ?? SCHEDULES_PATH, ...counts }, () =>
    [
      ...(onlyProblems || jobs.length === 0 ? [] : [formatJobs(jobs, output.style, output.columns)]),
      ...jobs.flatMap((job) => [...formatProblems(job, output.style), ...formatLongRun(job, output.style)]),
      summarize(listing, path),
    ].join('\n'),
  );
}
