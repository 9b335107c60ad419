/** The text of a cron expression, field by field. croner decides whether it is valid. */

/** A field that the expression leaves out is empty. */
export type CronFields = Readonly<Record<(typeof NAMES)[number], string>>;

const NAMES = ['second', 'minute', 'hour', 'day', 'month', 'weekday', 'year'] as const;
const LAST: CronFields = {
  second: '59',
  minute: '59',
  hour: '23',
  day: '31',
  month: '12',
  weekday: 'SAT',
  year: '9999',
};

/** Undefined for a name such as `@daily`, and for a wrong number of fields. */
export function splitCron(cron: string): CronFields | undefined {
  const words = cron.trim().split(/\s+/);
  if (words.length < 5 || words.length > 7) return undefined;
  if (words.length === 5) words.unshift('');
  const [second = '', minute = '', hour = '', day = '', month = '', weekday = '', year = ''] = words;
  return { second, minute, hour, day, month, weekday, year };
}

export function joinCron(fields: CronFields): string {
  return NAMES.flatMap((name) => fields[name] || []).join(' ');
}

/**
 * Rewrites steps from a start, such as `5/15`, as ranges. Stored registrations and job records have
 * this form, so another spelling would count as a changed expression.
 */
export function withExplicitRanges(cron: string): string {
  if (!/\w\//.test(cron)) return cron;
  const fields = splitCron(cron);
  if (fields === undefined) return cron;
  const explicit = { ...fields };
  for (const name of NAMES)
    explicit[name] = fields[name].replace(/(?<=^|[,+])(\d+|[a-z]{3})(?=\/)/gi, (start) =>
      Number(start) === 0 && NAMES.indexOf(name) < 3 ? '*' : `${start}-${LAST[name]}`,
    );
  return joinCron(explicit) === joinCron(fields) ? cron : joinCron(explicit);
}
