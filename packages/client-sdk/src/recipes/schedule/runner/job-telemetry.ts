import { internalsOf } from '../../internal/internals-of.js';
import type { JobSettings } from '../job-settings.js';
import { timetableOf } from '../cron/timetable.js';

/** Reports a job to the client's observer, and returns the settings to run it with. */
export function reportJob(client: object, settings: JobSettings): JobSettings {
  const { path, fn } = settings;
  const onRun = internalsOf(client).observer?.onSchedule?.(path, (ms) => timetableOf(settings).after(ms));
  return onRun ? { ...settings, fn: (run) => (onRun(), fn(run)) } : settings;
}
