import { median } from '../latencies.ts';
import { LONG_JOB } from './jobs.ts';
import { outcomesOf, type Observation, type Outcome } from './outcome.ts';

export interface Result extends Observation {
  readonly scene: string;
  readonly system: string;
}

/** The lines of a Markdown table, with a row for each scene and system over all rounds. */
export function tableOf(scenes: readonly string[], systems: readonly string[], results: readonly Result[]): string[] {
  const rowsOf = (title: string, own: readonly Result[], cellsOf: (runs: Outcome[]) => string[]): string[][] =>
    systems.map((system, n) => {
      const runs = own.filter((result) => result.system === system).flatMap(outcomesOf);
      return [n === 0 ? title : '', system, ...cellsOf(runs)];
    });
  return [
    ['scene', 'system', 'missed', 'repeated: short, long', 'overlapping', 'start delay, s', 'takeover, s'],
    ['---', '---', '---:', '---:', '---:', '---:', '---:'],
    ...rowsOf('before the fault', results, cellsBeforeFault),
    ...scenes.flatMap((title) => {
      const own = results.filter(({ scene }) => scene === title);
      return rowsOf(title, own, cellsOfScene);
    }),
  ].map((cells) => `| ${cells.join(' | ')} |`);
}

function cellsBeforeFault(runs: readonly Outcome[]): string[] {
  return ['', '', '', seconds(runs.filter((run) => run.beganBeforeFault).map((run) => run.startDelayMs)), ''];
}

function cellsOfScene(runs: readonly Outcome[]): string[] {
  const [short, long] = [runs.filter(({ job }) => job !== LONG_JOB), runs.filter(({ job }) => job === LONG_JOB)];
  const stale = runs.map((run) => run.staleSteps).filter((steps) => steps > 0);
  const stepsMax = Math.max(...stale);
  return [
    `${runs.filter((run) => run.isMissed).length} of ${runs.length}`,
    [short, long].map((own) => own.reduce((sum, run) => sum + run.repeats, 0)).join(', '),
    stale.length === 0 ? '0' : `${stale.length} (${stepsMax} ${stepsMax === 1 ? 'step' : 'steps'})`,
    seconds(runs.filter((run) => !run.beganBeforeFault).map((run) => run.startDelayMs)),
    seconds(long.map((run) => run.takeoverMs)),
  ];
}

/** The median, and the maximum in parentheses. */
function seconds(delaysMs: readonly (number | undefined)[]): string {
  const values = delaysMs.filter((ms) => ms !== undefined).map((ms) => ms / 1_000);
  const format = (value: number): string => value.toFixed(value < 1 ? 2 : 1);
  return values.length === 0 ? '' : `${format(median(values))} (${format(Math.max(...values))})`;
}
