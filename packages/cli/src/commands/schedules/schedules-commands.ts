import { Schedules, type JobStatus } from '@zkl/client-sdk/recipes/schedule';
import { type CommandSpec, defineCommand, type OptionSpec } from '../../framework/command.js';
import type { OptionValues } from '../../framework/option-values.js';
import { callOptions, type Context } from '../../framework/context.js';
import { showName } from '../../output/bytes.js';
import { CommandError, EXIT_FAILED, EXIT_OK, UsageError } from '../../output/explain-error.js';
import { formatJob, formatJobs, formatProblems, jsonJob } from '../../output/job-tables.js';
import type { Output } from '../../output/output.js';
import { countOf } from '../../output/stat.js';

export const pathOption = {
  flags: '--path <path>',
  summary: 'the parent znode of the jobs (default: /schedules)',
  type: 'znode',
} as const satisfies OptionSpec;

const showOptions = [
  { flags: '--check', summary: 'print only problems; exit with 1 if there is one, or if no job is found' },
  pathOption,
] as const satisfies readonly OptionSpec[];

/** The commands that show and control the scheduled jobs of all clients. */
export const schedulesCommands: readonly CommandSpec[] = [
  defineCommand({
    name: 'schedules',
    args: '[name]',
    summary: 'show the scheduled jobs, or one with its instances and recent runs',
    teaches:
      "Shows the jobs of `zkl schedule` and of the SDK's `schedule`, with times in UTC. A job has a " +
      'problem if it has failed, is overdue, has no instance or a damaged record, or if its instances have ' +
      'had different expressions for over an hour. A job in a subfolder is named FOLDER/NAME. With --json, ' +
      "each job is one line with the fields of the SDK's JobStatus, and a list ends with a summary.",
    examples: ['schedules', 'schedules backup', 'schedules --check'],
    options: showOptions,
    run: show,
  }),
  action('run', 'runNow', (name) => `requested a run of ${name}: it starts as soon as an instance can run it`, {
    summary: 'run a job now, even if it is paused',
    teaches:
      'Stores the request, and does not wait for the run. If a run is due or waits for a retry, that one starts.',
  }),
  action('pause', 'pause', (name) => `paused ${name}: no further attempt starts`, {
    summary: 'pause a job; a running attempt continues',
  }),
  action('resume', 'resume', (name) => `resumed ${name}`, {
    summary: 'resume a paused job; the times of the pause are skipped',
  }),
  action('remove', 'remove', (name) => `removed ${name} with its record`, {
    summary: 'delete a job with its record, once it has no instance',
  }),
];

function action(
  word: string,
  method: 'runNow' | 'pause' | 'resume' | 'remove',
  describe: (name: string) => string,
  help: Pick<CommandSpec, 'summary' | 'teaches'>,
): CommandSpec {
  const command = `schedules ${word}`;
  return defineCommand({
    ...help,
    name: command,
    args: '<name>',
    options: [pathOption],
    isWrite: true,
    unknownHint: 'Look at the job with `schedules NAME` before you repeat the command.',
    run: async (context, [name = ''], options) => {
      // The parent command accepts --check, which a user of `apply` may take for a dry run.
      if ('check' in options) throw new UsageError(`\`${command}\` has no --check`, 'Use `schedules NAME --check`.');
      const schedules = await schedulesOf(context, options);
      await schedules[method](name, callOptions(context));
      context.output.answer({ command, name }, () => describe(showName(name)));
    },
  });
}

async function schedulesOf({ connection }: Context, options: OptionValues<[typeof pathOption]>): Promise<Schedules> {
  return new Schedules(await connection.client(), options.path);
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
  const schedules = await schedulesOf(context, options);
  const job = name === undefined ? undefined : await schedules.get(name, callOptions(context));
  if (job !== undefined && !isCheck) {
    output.answer({ command: 'schedules', ...jsonJob(job) }, () => formatJob(job, output.style, output.columns));
    return EXIT_OK;
  }
  const jobs = job === undefined ? await schedules.list(callOptions(context)) : [job];
  // A wrong path or cluster must not look healthy.
  if (isCheck && jobs.length === 0)
    throw new CommandError('NO_JOBS', `there are no jobs under ${schedules.path}`, 'Check --path and --endpoints.');
  showList(output, schedules.path, jobs, isCheck);
  return isCheck && jobs.some(hasProblems) ? EXIT_FAILED : EXIT_OK;
}

function hasProblems({ problems }: JobStatus): boolean {
  return problems.length > 0;
}

function showList(output: Output, path: string, jobs: readonly JobStatus[], onlyProblems: boolean): void {
  const paused = jobs.filter(({ isPaused }) => isPaused).length;
  const troubled = jobs.filter(hasProblems);
  if (output.json)
    for (const job of onlyProblems ? troubled : jobs)
      output.answer({ command: 'schedules', ...jsonJob(job) }, () => '');
  output.answer({ command: 'schedules', path, jobs: jobs.length, withProblems: troubled.length }, () => {
    if (jobs.length === 0) return `no jobs under ${showName(path)}`;
    return [
      ...(onlyProblems ? [] : [formatJobs(jobs, output.style, output.columns)]),
      ...troubled.flatMap((job) => formatProblems(job, output.style)),
      `${countOf(jobs.length, 'job', 'jobs')}, ${troubled.length || 'none'} with problems${paused > 0 ? `, ${paused} paused` : ''}`,
    ].join('\n');
  });
}
