/**
 * Assigns every test file of the repository to one tier, which decides when it runs, and to one
 * vitest project, which decides how it runs. See docs/internals/testing.md.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** `quick` is `npm test`, and `ci` is what `.ci/run` adds. It takes the others as arguments. */
export const TIERS = ['quick', 'ci', 'nightly', 'release'] as const;
export type Tier = (typeof TIERS)[number];
/** Projects start in alphabetical order, so the short unit tests fill the end of a run. */
export const PROJECTS = [
  'integration',
  'integration-timers',
  'isolated',
  'planted',
  'sources',
  'timers',
  'unit',
] as const;
export type Project = (typeof PROJECTS)[number];

/** The tag of a test in a quick file that `npm test` skips, and `.ci/run` runs. */
export const SLOW_TAG = 'slow';

const isWindows = process.platform === 'win32';

/** Tags of tests that some systems skip. A run prints the description as the reason. */
export const PLATFORM_TAGS = [
  { name: 'signals', description: 'Windows has no signals', skip: isWindows },
  { name: 'modes', description: 'Windows has no POSIX file modes', skip: isWindows },
  { name: 'symlinks', description: 'symbolic links need a privilege on Windows', skip: isWindows },
  { name: 'posix', description: 'Windows has no sh, ps, Unix sockets or POSIX file names', skip: isWindows },
  { name: 'linux', description: 'only Linux has /proc and all of 127.0.0.0/8', skip: process.platform !== 'linux' },
];

/** `x.ci.test.ts`, `x.nightly.test.ts` and `x.release.test.ts` name a tier. Any other is quick. */
export function tierOf(path: string): Tier {
  return TIERS.find((tier) => path.endsWith(`.${tier}.test.ts`)) ?? 'quick';
}

/**
 * Whether a run loads a file. Only the nightly tier has new seeds, so it repeats those before it.
 *
 * @param mode - Vitest's `--mode`: tiers, joined by `+`.
 */
export function runsIn(mode: string, path: string): boolean {
  const tier = tierOf(path);
  return mode === 'nightly' ? tier !== 'release' : mode.split('+').includes(tier);
}

/** These replace the global timers or measure the heap, so other files' leftovers disturb them. */
const ISOLATED_PATHS =
  /^(?:(?:packages\/testing\/src|tests)\/simulation\/|benchmarks\/src\/counted\/|tests\/fuzz\/fuzz\.)/;
/** Only these switch planted bugs on. All other tests run the sources as they are published. */
const PLANTED_PATHS = /^(?:packages\/(?:simulator|lab|course|consensus\/src\/testing)|tests\/lab)\//;
/** V8 flags, OpenTelemetry's global providers and virtual timers would leak into the next file. */
const ISOLATED_CODE = /\bsetFlagsFromString\(|from '@opentelemetry\/sdk|\b(?:inVirtualTime|withVirtualClock)\(/;
/** These count or run all timers, including any that an earlier file's sockets or timers start. */
const ALL_TIMERS_CODE =
  /\bvi\.(?:getTimerCount|runAllTimers|runOnlyPendingTimers|advanceTimersToNextTimer|spyOn\(globalThis, '(?:set|clear))/;
/** It traces timers, and its abandoned tasks would slow down every promise of later files. */
const CONTRACT = 'tests/sdk/contract/contract.test.ts';

/**
 * Files of `unit` and `integration` share worker processes, because loading the server's modules
 * takes longer than most tests do. Each file of the other projects gets a new process. Those of
 * `sources` load the sources instead of the bundle, as module mocks, module resets and imports of
 * computed paths require.
 */
export function projectOf(path: string): Project {
  if (PLANTED_PATHS.test(path)) return 'planted';
  const code = readFileSync(join(ROOT, path), 'utf8');
  if (/\bvi\.(?:mock|doMock|resetModules)\(|@vite-ignore/.test(code)) return 'sources';
  if (ISOLATED_PATHS.test(path) || ISOLATED_CODE.test(code)) return 'isolated';
  if (ALL_TIMERS_CODE.test(code) || path === CONTRACT) {
    return path.startsWith('tests/') ? 'integration-timers' : 'timers';
  }
  return path.startsWith('tests/') ? 'integration' : 'unit';
}

const GENERATED_DIRECTORY = /^(?:\..*|node_modules|dist|coverage|reports|_site|course-work)$/;

/** The files whose paths match the pattern, relative to the repository's root. */
export function findFiles(pattern: RegExp, directory = ''): string[] {
  return readdirSync(join(ROOT, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = directory + entry.name;
    if (entry.isDirectory()) return GENERATED_DIRECTORY.test(entry.name) ? [] : findFiles(pattern, `${path}/`);
    return pattern.test(path) ? [path] : [];
  });
}

/** All test files, relative to the repository's root. */
export function findTestFiles(): string[] {
  return findFiles(/\.test\.[cm]?[jt]sx?$/);
}
