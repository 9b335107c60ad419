import { internalsOf } from '../../internal/internals-of.ts';
import type { JobSettings } from '../job-settings.ts';
import { timetableOf } from '../cron/timetable.ts';

/** Reports a job to the client's observer, and returns the settings to run it with. */
export function reportJob(client: object, settings: JobSettings): JobSettings {
  const { path, fn } = settings;
  const onRun = internalsOf(client).observer?.onSchedule?.(path, (ms) => timetableOf(settings).after(ms));
  return onRun ? { ...settings, fn: (run) => (onRun(), fn(run)) } : settings;
}
