/**
 * Runs the graders on the real core and simulator, with one source file replaced by the student's.
 */
import type { Plugin } from 'esbuild';
import { basename, dirname, join } from 'node:path';
import { compileFunction, createContext, runInContext } from 'node:vm';
import type * as Graders from '../../packages/lab/src/course/graders.js';
import type { Objection, Trial } from '../../packages/lab/src/course/trial.js';
import { breachOf } from '../../packages/lab/src/run/run.js';
import { bundle, ROOT } from '../lab/bundle.js';
import type { Exercise } from './exercises.js';

export interface Verdict {
  readonly claim: string;
  readonly objection: Objection | undefined;
}

/** A bundler plugin that replaces the exercise's source file with the student's. */
export function withSolution({ source }: Exercise, contents: string): Plugin {
  const replaced = join(ROOT, source);
  return {
    name: 'solution',
    setup(bundler) {
      bundler.onLoad({ filter: new RegExp(`${basename(source)}$`) }, ({ path }) =>
        path === replaced ? { contents, loader: 'ts', resolveDir: dirname(path) } : undefined,
      );
    },
  };
}

export async function loadGraders(plugins: Plugin[] = []): Promise<typeof Graders> {
  const code = await bundle('packages/lab/src/course/graders.ts', { plugins, globalName: 'graders', minify: false });
  return (compileFunction(`${code}\nreturn graders;`) as () => typeof Graders)();
}

/** Yields a verdict for each stage, up to the first failure. A trial takes some milliseconds. */
export async function* check(
  exercise: Exercise,
  solution: string,
  { seeds = 1_000, trialMsMax = 15_000 } = {},
): AsyncGenerator<Verdict> {
  const graders = await loadGraders([withSolution(exercise, solution)]);
  const context = createContext();
  const attempt = (trial: Trial): Objection | undefined => {
    try {
      return runInContext('trial()', Object.assign(context, { trial }), { timeout: trialMsMax }) as ReturnType<Trial>;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') return breachOf(error);
      return {
        rule: 'time',
        message: `one run did not finish within ${trialMsMax / 1_000} s. Look for an endless loop`,
      };
    }
  };
  for (const { claim, trials } of graders[exercise.grader](seeds)) {
    let objection: Objection | undefined;
    for (const trial of trials) objection ??= attempt(trial);
    yield { claim, objection };
    if (objection !== undefined) return;
  }
}
