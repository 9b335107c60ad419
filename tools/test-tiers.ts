/**
 * Assigns every test file of the repository to one tier, which decides when it runs, and to one
 * vitest project, which decides how it runs. See docs/internals/testing.md.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));

/** `quick` is `npm test`, `ci` is what `.ci/run` adds, and `nightly` is `npm run test:nightly`. */
export const TIERS = ['quick', 'ci', 'nightly'] as const;
export type Tier = (typeof TIERS)[number];
export type Project = 'unit' | 'integration' | 'isolated' | 'sources';

const isWindows = process.platform === 'win32';

/** Tags of tests that some systems skip. A run prints the description as the reason. */
export const PLATFORM_TAGS = [
  { name: 'signals', description: 'Windows has no signals', skip: isWindows },
  { name: 'modes', description: 'Windows has no POSIX file modes', skip: isWindows },
  { name: 'symlinks', description: 'symbolic links need a privilege on Windows', skip: isWindows },
  { name: 'posix', description: 'Windows has no sh, ps, Unix sockets or POSIX file names', skip: isWindows },
  { name: 'linux', description: 'only Linux has /proc and all of 127.0.0.0/8', skip: process.platform !== 'linux' },
];

/** Files that are too slow for every change. */
export const NIGHTLY_FILES: readonly string[] = [
  'benchmarks/src/interrupted.test.ts',
  'packages/simulator/src/world/rollback.test.ts',
  'packages/simulator/src/world/stale-watch.test.ts',
  'packages/simulator/src/world/zookeeper/client.test.ts',
  'tests/auth/bodies.test.ts',
  'tests/cli/clients.test.ts',
  'tests/cli/cluster-copy.test.ts',
  'tests/cli/cluster-zookeeper.test.ts',
  'tests/cli/completion.test.ts',
  'tests/cli/data-model-page.test.ts',
  'tests/cli/demo.test.ts',
  'tests/cli/etcd-page.test.ts',
  'tests/cli/examples.test.ts',
  'tests/cli/import-export-page.test.ts',
  'tests/cli/job-pages.test.ts',
  'tests/cli/other-languages-page.test.ts',
  'tests/cli/security-page.test.ts',
  'tests/cli/testing-page.test.ts',
  'tests/cli/transfer-failover.test.ts',
  'tests/cli/zookeeper-page.test.ts',
  'tests/deploy/compose.test.ts',
  'tests/deploy/pods.test.ts',
  'tests/fuzz/fuzz.test.ts',
  'tests/hostile/buggy-client.test.ts',
  'tests/hostile/costly-input.test.ts',
  'tests/hostile/large-reads.test.ts',
  'tests/hostile/leaks.test.ts',
  'tests/lab/page.test.ts',
  'tests/lab/site.test.ts',
  'tests/members/changes.test.ts',
  'tests/members/identity.test.ts',
  'tests/members/leader-killed.test.ts',
  'tests/members/refusals.test.ts',
  'tests/members/replace-all.test.ts',
  'tests/members/replace-by-readiness.test.ts',
  'tests/members/replaced-directory.test.ts',
  'tests/members/resize.test.ts',
  'tests/members/upgrade.test.ts',
  'tests/members/votes.test.ts',
  'tests/restore/first-transfer.test.ts',
  'tests/restore/one-voter.test.ts',
  'tests/robustness/disk-faults.test.ts',
  'tests/robustness/end-session.test.ts',
  'tests/robustness/injected-failures.test.ts',
  'tests/robustness/network-failures.test.ts',
  'tests/robustness/server-failures.test.ts',
  'tests/robustness/snapshot-catch-up.test.ts',
  'tests/sdk/partitions-scale.test.ts',
  'tests/simulation/many-seeds.test.ts',
  'tests/start/names.test.ts',
  'tests/upgrade/backup.test.ts',
  'tests/upgrade/inspect.test.ts',
  'tests/upgrade/level-5.test.ts',
  'tests/upgrade/limits.test.ts',
  'tests/upgrade/locks.test.ts',
  'tests/upgrade/old-releases.test.ts',
  'tests/upgrade/other-cluster.test.ts',
  'tests/upgrade/parents.test.ts',
  'tests/upgrade/partitions.test.ts',
  'tests/zookeeper/applications/clickhouse.test.ts',
  'tests/zookeeper/applications/patroni.test.ts',
  'tests/zookeeper/applications/solr.test.ts',
  'tests/zookeeper/clients/go-and-tls.test.ts',
  'tests/zookeeper/import-ensemble.test.ts',
  'tests/zookeeper/leader-kills.test.ts',
];

/** Slow files that test tools and adapters, run the compiler, or vary what others prove. */
const CI_PATHS = [
  /^tools\/(?:course|release|site)\//,
  /^benchmarks\/src\/counted\//,
  /^packages\/(?:console|lab|nestjs|node-cron|redlock|testing\/src\/simulation)\//,
  /^packages\/(?:server\/src\/reference|simulator\/src\/(?:history|node)|zookeeper\/src\/import)\//,
  /^packages\/(?:log-store\/src\/crash-every-byte|testing\/src\/(?:add-server|resync|state-diverged|test-cluster))\.test\.ts$/,
  /^packages\/client-sdk\/src\/(?:client\/hostile-server|formats|sandbox)\.test\.ts$/,
  /^tests\/server\/(?:bounds|direct|histories|lost-list|plain-grpc|starting)\.test\.ts$/,
  /^tests\/sdk\/(?:cluster-name|credentials|diagnostics|grants|jobs|other-data|without-dispose-symbols)\.test\.ts$/,
  /^tests\/sdk\/(?:client-state|inspect|large-writes|levels|lock-queue|parents|process-end|watch-listeners)\.test\.ts$/,
  /^packages\/simulator\/.*\/(?:planted-bugs|minimi[sz]e|run-events)\.test\.ts$/,
  /\/(?:plant|examples)\.test\.ts$/,
];

/** @param path - Relative to the repository's root, with forward slashes. */
export function tierOf(path: string): Tier {
  if (NIGHTLY_FILES.includes(path)) return 'nightly';
  // Chromium is expensive, so only one short file of the console's tests runs for every change.
  if (/^tests\/console\/(?!smoke\.)/.test(path)) return 'nightly';
  if (CI_PATHS.some((pattern) => pattern.test(path))) return 'ci';
  return /^tests\/(?!(?:server|sdk|support)\/)/.test(path) ? 'ci' : 'quick';
}

/** These replace the global timers or measure the heap, so other files' leftovers disturb them. */
const ISOLATED_PATHS =
  /^(?:packages\/simulator\/src\/(?:core|node|world)\/|(?:packages\/testing\/src|tests)\/simulation\/|benchmarks\/src\/counted\/|tests\/fuzz\/fuzz\.)/;
/** V8 flags and OpenTelemetry's global providers would leak into the next file. */
const ISOLATED_CODE = /\bsetFlagsFromString\(|from '@opentelemetry\/sdk/;

/**
 * Files of `unit` and `integration` share worker processes, because loading the server's modules
 * takes longer than most tests do. Each file of `isolated` gets a new process. So does each
 * file of `sources`, which loads the sources instead of the bundle, as module mocks, module resets
 * and imports of computed paths require.
 */
export function projectOf(path: string): Project {
  const code = readFileSync(join(ROOT, path), 'utf8');
  if (/\bvi\.(?:mock|doMock|resetModules)\(|@vite-ignore/.test(code)) return 'sources';
  if (ISOLATED_PATHS.test(path) || ISOLATED_CODE.test(code)) return 'isolated';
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
