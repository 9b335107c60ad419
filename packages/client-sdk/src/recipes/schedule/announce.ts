import { diagnosticsOf, internalsOf } from '../internal/internals-of.js';
import { describeAmbiguity } from './ambiguity.js';
import type { JobSettings } from './settings.js';
import { timetableOf } from './timetable.js';

/**
 * Logs an ambiguous expression, and reports the job to the client's observer.
 *
 * @param cron - The expression as the application wrote it.
 * @returns The settings to run the job with.
 */
export function announce(client: object, settings: JobSettings, cron: string): JobSettings {
  const { name, path, fn } = settings;
  const ambiguity = describeAmbiguity({ cron, timeZone: settings.timeZone }, Date.now());
  if (ambiguity !== undefined)
    diagnosticsOf(client).report(
      { event: 'ambiguous_schedule', path },
      `The job ${name} has the ambiguous schedule '${cron}'. ${ambiguity}`,
      `${settings.cron} ${settings.timeZone}`,
    );
  const onRun = internalsOf(client).observer?.onSchedule?.(path, (ms) => timetableOf(settings).after(ms));
  return onRun ? { ...settings, fn: (run) => (onRun(), fn(run)) } : settings;
}
