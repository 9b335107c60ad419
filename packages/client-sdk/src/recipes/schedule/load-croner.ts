import { Cron, CronDate, CronPattern } from 'croner';

/**
 * The published builds replace this file (see `lazyCroner` in `@zkl/dev-tools`), so that
 * croner is evaluated at the first call. `import()` would not do: `schedule` throws synchronously.
 */
export function loadCroner(): {
  readonly Cron: typeof Cron;
  readonly CronDate: typeof CronDate;
  readonly CronPattern: typeof CronPattern;
} {
  return { Cron, CronDate, CronPattern };
}
