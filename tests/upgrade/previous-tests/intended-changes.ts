import type { IntendedChange } from './verdict.js';

const NEW_FUNCTION = '`lockHolder` is a new function.';
const ALERT_TEXT = 'Each alert has the new annotations `description` and `runbook_url`.';
const HINT_FLAGS = 'The command in the hint ends with the flags that chose the cluster.';
const TRANSPORTS = ['frames', 'gRPC', 'gRPC with a deadline', 'Connect with JSON and GET', 'gRPC-Web'];

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  ...TRANSPORTS.map((transport) => ({
    file: 'tests/auth/methods.test.ts',
    test: `authorization over ${transport} > each method serves the callers that have its grant, and refuses all others`,
    reason: 'It needs a case for every method, and `InspectService` has new ones.',
  })),
  {
    file: 'tests/backup/history.test.ts',
    test: 'znodes can be exported from a single backup file, and unusable input is explained',
    reason: '`history --since`, and `export --at` with a time, no longer require `--from`.',
  },
  {
    file: 'tests/cli/inspect.test.ts',
    test: '`locks` shows who blocks a lock, with names escaped, and `sessions end` frees it',
    reason: HINT_FLAGS,
  },
  {
    file: 'tests/console/access.nightly.test.ts',
    test: "access to the console > `zkl console` uses the certificate of a local cluster, and survives the leader's death",
    reason: HINT_FLAGS,
  },
  {
    file: 'tests/cli/status-through-one.test.ts',
    test: '`status` shows all servers even if only one can be reached',
    reason: 'It imports the internal definition of `status`, which has moved to a file of its own.',
  },
  {
    file: 'tests/deploy/chart-files.ci.test.ts',
    test: 'files from the chart (need helm) > ZklCronJobFails fires while the last run has no success',
    reason: ALERT_TEXT,
  },
  {
    file: 'tests/deploy/chart-files.ci.test.ts',
    test: 'files from the chart (need helm) > ZklMayBootstrap fires once its own cluster has data',
    reason: ALERT_TEXT,
  },
  {
    file: 'tests/deploy/chart.ci.test.ts',
    test: 'the chart (needs helm) > renders no Secret, and nothing that depends on chance or on the cluster',
    reason: 'With the new value `restore.setAside`, the chart looks up which volume claims exist.',
  },
  {
    file: 'tests/docs/command-line.test.ts',
    test: 'the reference of the command line tells what the table of commands holds',
    reason: '`zkl undo` is a new command, and `zkl status` has new flags.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of errors as the table has it',
    reason: "The page on the client's errors is now a section of another.",
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of options as the schema has it',
    reason: 'The text of `initialClusterState` gives the limit of `auto`.',
  },
  {
    file: 'tests/docs/troubleshoot-page.test.ts',
    test: 'lists each warning and error of the log, with its levels, and no other',
    reason: 'The server has three new log events.',
  },
  {
    file: 'tests/lab/course.nightly.test.ts',
    test: '',
    reason: 'It imports `tools/course`, which has moved to `packages/course`.',
  },
  {
    file: 'tests/monitoring/files.test.ts',
    test: 'alerts and dashboard > the alerts and the dashboard use only existing metrics, and take rates only of counters',
    reason: 'It takes the label `zkl_sources`, from which each `runbook_url` is built, for a metric.',
  },
  {
    file: 'tests/restore/faults.test.ts',
    test: "a restore > a restore into another server's data directory is refused, and changes nothing",
    reason: 'For a fencing token in `--after-epoch`, the error advises the new `--after-token`.',
  },
  {
    file: 'tests/sdk/arguments.test.ts',
    test: 'lists every public function that has a parameter',
    reason: NEW_FUNCTION,
  },
  {
    file: 'tests/sdk/contract/complete.test.ts',
    test: 'the table has a row for every exported recipe, decorator and adapter',
    reason: NEW_FUNCTION,
  },
];
