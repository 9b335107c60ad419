/** Chooses the first seed of a run's random tests, and prints how to repeat a file that failed. */
import { relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Plugin } from 'vitest/config';
import type { Reporter, TestModule } from 'vitest/node';

const FIXED_SEED = 1;
const SEED_MAX = 2 ** 30;
const DAY_MS = 86_400_000;
/** More than any test takes, so that two nights share no seed. */
const SEEDS_PER_DAY = 100_000;

export interface TestRun {
  /** Vitest's `--mode`. */
  readonly mode: string;
  readonly env: NodeJS.ProcessEnv;
  readonly nowMs: number;
}

/**
 * `FIRST_SEED` if it is set. Otherwise only the nightly tier takes a new one, from the date. With
 * new seeds, any other run could fail a correct change for an older flaw.
 */
export function chooseFirstSeed({ mode, env, nowMs }: TestRun): number {
  const given = env['FIRST_SEED'];
  if (given !== undefined) {
    if (/^[1-9]\d*$/.test(given) && Number(given) <= SEED_MAX) return Number(given);
    throw new Error(`FIRST_SEED is '${given}', but must be an integer from 1 to ${SEED_MAX}.`);
  }
  if (mode !== 'nightly') return FIXED_SEED;
  return FIXED_SEED + ((Math.floor(nowMs / DAY_MS) * SEEDS_PER_DAY) % SEED_MAX);
}

const SEED_FAST_CHECK = fileURLToPath(new URL('seed-fast-check.ts', import.meta.url)).replaceAll(sep, '/');

/** Seeds fast-check in each file that imports it. A setup file would load it into every process. */
export const seededFastCheck: Plugin = {
  name: 'zkl-seeded-fast-check',
  transform(code, id) {
    if (id === SEED_FAST_CHECK || !/^import .* from ["']fast-check["']/m.test(code)) return undefined;
    return { code: `${code}\nimport ${JSON.stringify(SEED_FAST_CHECK)};`, map: null };
  },
};

/** Ends a run with the command that repeats each failed file, on the same seeds. */
export class RepeatReporter implements Reporter {
  readonly #firstSeed: number;
  readonly #command: string;

  constructor(firstSeed: number, mode: string) {
    this.#firstSeed = firstSeed;
    // A named file runs all its tests, but only this mode gives it the nightly sample.
    this.#command = `FIRST_SEED=${firstSeed} npx vitest run${mode === 'nightly' ? ' --mode nightly' : ''}`;
  }

  /** A run that is cancelled never reaches its end. */
  onTestRunStart(): void {
    if (this.#firstSeed !== FIXED_SEED) console.log(`Random tests start at FIRST_SEED=${this.#firstSeed}.`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly object[]): void {
    const failed = modules.filter(
      (module) =>
        module.state() === 'failed' ||
        errors.some((error) => 'VITEST_TEST_PATH' in error && error.VITEST_TEST_PATH === module.moduleId),
    );
    if (failed.length > 0) console.log("To repeat a failure, run in the repository's root:");
    for (const { project, moduleId } of failed) {
      console.log(`  ${this.#command} ${relative(project.config.root, moduleId).replaceAll(sep, '/')}`);
    }
  }
}
