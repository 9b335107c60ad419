import { escapeName } from '../../output/format-value.ts';
import { UsageError } from '../../output/explain-error.ts';
import type { CommandSpec } from '../../framework/command.ts';
import { integerIn } from '../../framework/arguments/option-parsers.ts';

const jobId = integerIn('a job', 1, Number.MAX_SAFE_INTEGER);

/** The commands that manage the shell's background jobs. */
export const jobCommands: readonly CommandSpec[] = [
  {
    name: 'jobs',
    summary: 'list the watches and locks that are running in the background',
    examples: ['jobs'],
    only: 'shell',
    run: async ({ output, shell }) => {
      const jobs = shell?.jobs.list() ?? [];
      if (jobs.length === 0 && !output.json) output.answer({}, () => 'no background jobs');
      for (const { id, title } of jobs)
        output.answer({ command: 'jobs', job: id, title }, () => `${String(id).padStart(3)}  ${escapeName(title)}`);
    },
  },
  {
    name: 'stop',
    args: '[job]',
    summary: 'stop a watch or release a lock; without a job number, stop all jobs',
    examples: ['stop 1', 'stop'],
    only: 'shell',
    run: async ({ output, shell }, [wanted]) => {
      const id = wanted === undefined ? undefined : jobId(wanted);
      const stopped = (await shell?.jobs.stop(id)) ?? [];
      if (id !== undefined && stopped.length === 0) throw new UsageError(`there is no job ${id}`, 'See `jobs`.');
      output.answer({ command: 'stop', stopped: stopped.map((job) => job.id) }, () =>
        stopped.length === 0
          ? 'no background jobs'
          : stopped.map((job) => `stopped ${escapeName(job.title)}`).join('\n'),
      );
    },
  },
];
