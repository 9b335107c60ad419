import { PREVIEW_COUNT_MAX } from '@zkl/client-sdk/internal/tools';
import { previewSchedule } from '@zkl/client-sdk/recipes/schedule';
import { type CommandSpec, defineCommand } from '../../framework/command.ts';
import { integerFlag } from '../../framework/arguments/option-parsers.ts';
import { EXIT_OK, UsageError } from '../../output/explain-error.ts';
import { formatTime } from '../../output/job-tables.ts';
import { parseTime, showJobNamedLike } from './schedules-commands.ts';

const COMMAND = 'schedules preview';
const COUNT = 5;
const EXAMPLE = "Pass it in quotes, as in `schedules preview '0 3 * * *'`.";

/** `schedules preview`: the next times of an expression, without a cluster. */
export const previewCommand: CommandSpec = defineCommand({
  name: COMMAND,
  args: '[expression...]',
  summary: 'show the next times of a cron expression, without a cluster',
  explanation:
    'Shows each time in UTC and on the clocks of the zone, as a job with this expression would run, also across ' +
    'daylight saving time. It refuses what `schedule` refuses. Put the expression in ' +
    'quotes. Without one, it shows the job that is named "preview".',
  examples: ["schedules preview '0 3 * * *'", "schedules preview '30 2 * * *' --time-zone Europe/Berlin --count 10"],
  options: [
    { flags: '--time-zone <zone>', summary: 'the IANA time zone of the expression (default: UTC)' },
    {
      ...integerFlag('--count <n>', 1, PREVIEW_COUNT_MAX),
      summary: `how many times to show, up to ${PREVIEW_COUNT_MAX} (default: ${COUNT})`,
    },
    { flags: '--after <time>', summary: 'show the times after this one, such as 2027-03-27T12:00:00Z (default: now)' },
  ],
  run: async (context, [cron, ...rest], options) => {
    // The others are the options of `schedules`, which show a job.
    const { timeZone: givenZone, count, after, ...others } = options;
    if (cron === undefined && (givenZone ?? count ?? after) === undefined)
      return showJobNamedLike(context, 'preview', others);
    // Without quotes, a shell also replaces each * with the names of files.
    if (cron === undefined || rest.length > 0) throw new UsageError(`\`${COMMAND}\` takes one expression`, EXAMPLE);
    const [other] = Object.keys(others);
    if (other !== undefined) throw new UsageError(`--${other} does not apply to an expression`, 'Remove it.');
    const timeZone = givenZone ?? 'UTC';
    const from = parseTime(after, 'Pass a date, a time and Z or an offset, such as 2027-03-27T12:00:00Z.');
    const { times } = previewSchedule({ cron, timeZone, count: count ?? COUNT, after: from });
    const { output } = context;
    const fields = { command: COMMAND, cron, timeZone, times: times.map((time) => time.toISOString()) };
    output.answer(fields, () =>
      [
        ...times.map((time) => `${formatTime(time)}  ${showLocalTime(time, timeZone)}`),
        ...(times.length < (count ?? COUNT) ? ['It has no further times.'] : []),
      ].join('\n'),
    );
    return EXIT_OK;
  },
});

/** What the clocks of a zone show, such as `Sun 2027-03-28 03:00:00 GMT+2`. */
function showLocalTime(time: Date, timeZone: string): string {
  const format = new Intl.DateTimeFormat('en', { timeZone, weekday: 'short', timeZoneName: 'shortOffset' });
  const parts = format.formatToParts(time);
  const [day, offset] = ['weekday', 'timeZoneName'].map((name) => parts.find(({ type }) => type === name)?.value);
  return `${day} ${time.toLocaleString('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' })} ${offset}`;
}
