/** Bundles the graders with zkl's sources and students' code, and runs them. */
import { createRequire, SourceMap, type SourceMapPayload } from 'node:module';
import { compileFunction } from 'node:vm';
import { bundle } from '../../../tools/lab/bundle.ts';
import type * as Graders from './graders/all.ts';
import type { Objection } from './graders/scenes-and-random-runs.ts';
import { BadSolution, placeOf, pointAt, type Solution } from './student-solution.ts';
import { buildWith } from './splice-student-code.ts';
import { withTimeout } from './with-timeout.ts';

export interface Verdict {
  readonly claim: string;
  readonly objection: Objection | undefined;
}

interface CheckOptions {
  readonly seeds?: number;
  readonly trialMsMax?: number;
  /** Called after each trial of a slow stage. */
  readonly onProgress?: (done: number, total: number) => void;
}

const BUNDLE_NAME = 'course-graders';
const SOURCE_MAP_MARK = '//# sourceMappingURL=data:application/json;base64,';
/** A trial takes milliseconds. This ends what the limit on loops cannot, such as a slow regex. */
const TRIAL_MS_MAX = 15_000;

export class GraderBundle {
  readonly graders: typeof Graders;
  readonly #solutions: readonly Solution[];
  readonly #sourceMapBase64: string;

  /** @throws {BadSolution} */
  static async of(solutions: readonly Solution[]): Promise<GraderBundle> {
    const options = { globalName: 'graders', minify: false, sourcemap: 'inline', sourcesContent: false } as const;
    const code = await buildWith(solutions, 'simulation', (plugins) =>
      bundle('packages/course/src/graders/all.ts', { ...options, plugins }),
    );
    return new GraderBundle(solutions, code);
  }

  private constructor(solutions: readonly Solution[], code: string) {
    const mapAt = code.lastIndexOf(SOURCE_MAP_MARK);
    this.#solutions = solutions;
    this.#sourceMapBase64 = code.slice(mapAt + SOURCE_MAP_MARK.length);
    const load = compileFunction(`${code.slice(0, mapAt)}return graders;`, ['require'], { filename: BUNDLE_NAME });
    try {
      this.graders = (load as (require: unknown) => typeof Graders)(createRequire(import.meta.url));
    } catch (error) {
      const where = this.#locate(error);
      throw where === undefined ? error : new BadSolution(`Your file throws ${String(error)}.\nWhere: ${where}`);
    }
  }

  /** Yields a verdict for each stage, up to the first failure. */
  *check(solution: Solution, options: CheckOptions = {}): Generator<Verdict> {
    const { seeds = 1_000, trialMsMax = TRIAL_MS_MAX, onProgress } = options;
    const attempt = withTimeout(trialMsMax);
    for (const { claim, trials, isSlow } of this.graders.GRADERS[solution.exercise.file](seeds)) {
      let objection: Objection | undefined;
      for (const [index, trial] of trials.entries()) {
        objection = attempt(trial);
        if (objection !== undefined) break;
        if (isSlow) onProgress?.(index + 1, trials.length);
      }
      if (objection !== undefined && 'error' in objection) {
        const where = this.#locate(objection.error) ?? solution.path;
        objection = { ...objection, message: `${objection.message}\nWhere: ${where}` };
      }
      yield { claim, objection };
      if (objection !== undefined) return;
    }
  }

  /** The failure that `check` ends with, if any. */
  failureOf(solution: Solution, options?: CheckOptions): string | undefined {
    const { claim, objection } = [...this.check(solution, options)].at(-1)!;
    return objection && `${claim}\n${objection.message}`;
  }

  /** The innermost line of a student's file in the error's stack. */
  #locate(error: unknown): string | undefined {
    const map = new SourceMap(JSON.parse(Buffer.from(this.#sourceMapBase64, 'base64').toString()) as SourceMapPayload);
    const stack = error instanceof Error ? (error.stack ?? '') : '';
    for (const [, line, column] of stack.matchAll(new RegExp(`${BUNDLE_NAME}:(\\d+):(\\d+)`, 'g'))) {
      const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
      if (!('originalSource' in entry)) continue;
      const solution = this.#solutions.find((each) => placeOf(each) === entry.originalSource);
      if (solution !== undefined) return pointAt(solution, entry.originalLine + 1);
    }
    return undefined;
  }
}
