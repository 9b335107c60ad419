import type { IntendedChange } from './verdict.js';

const HINT_FLAGS = 'The command in the hint ends with the flags that chose the cluster.';
const PROBLEMS = 'alerts and the problems of `zkl status`';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    file: 'packages/client-sdk/src/engine/stream/given-up-writes.test.ts',
    test: 'a write that is given up after every attempt was refused > is never sent again once those behind it that have numbers are given up too, and reads among them are answered',
    reason: 'Its fake server refuses the unordered write of an exclusion, which real servers accept.',
  },
  {
    file: 'packages/server/src/backup/restore/parse-until.test.ts',
    test: 'refuses "1773480600"',
    reason: '`--until` accepts a Unix time.',
  },
  ...['2026-02-30T09:30Z', '2026-03-14T25:00Z'].map((time) => ({
    file: 'packages/server/src/backup/restore/parse-until.test.ts',
    test: `refuses "${time}"`,
    reason: 'The error says that there is no such time, instead of asking for a zone.',
  })),
  {
    file: 'tests/backup/history.test.ts',
    test: 'znodes can be exported from a single backup file, and unusable input is explained',
    reason: '`history -R` no longer requires `--from`.',
  },
  {
    file: 'tests/cli/first-commands.nightly.test.ts',
    test: 'the hints of a clone work in the shell of the system, and at the prompt of zkl',
    reason: HINT_FLAGS,
  },
  {
    file: 'tests/cli/inspect.test.ts',
    test: '`locks` shows who blocks a lock, with names escaped, and `sessions end` frees it',
    reason: HINT_FLAGS,
  },
  {
    file: 'tests/cli/undo.test.ts',
    test: 'a deleted fenced value does not go back to the backup, although its writes are forgotten',
    reason: '`undo` exits with 4, because it cannot know that the value is the latest one.',
  },
  {
    file: 'tests/console/access.nightly.test.ts',
    test: "access to the console > `zkl console` uses the certificate of a local cluster, and survives the leader's death",
    reason: HINT_FLAGS,
  },
  {
    file: 'tests/console/locks.nightly.test.ts',
    test: 'the pages of locks and sessions > the sessions page has one row for each client, and shows a lease as healthy',
    reason: 'The console shows the time that a lease has left, instead of "alive".',
  },
  {
    file: 'tests/docs/command-line.test.ts',
    test: 'the reference of the command line tells what the table of commands holds',
    reason: 'The help of `history`, `undo`, `status` and other commands describes their changes.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of options as the schema has it',
    reason: 'The texts of `initialClusterState` and `limits.historyBytesMax` have changed.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of metrics as a server tells them',
    reason: 'There are two new metrics of inodes.',
  },
  ...[
    'each has a section in the manual, to which its alert links',
    'every alert is a problem, unless the manual says that it needs measurements over time',
    'ZklInodesRunOut has one severity and one remedy',
    'ZklLeaderChanges has one severity and one remedy',
    'ZklOverloaded has one severity and one remedy',
  ].map((test) => ({
    file: 'tests/monitoring/files.test.ts',
    test: `${PROBLEMS} > ${test}`,
    reason: '`zkl status` has three new problems, which the earlier manual does not describe as such.',
  })),
  {
    file: 'tests/monitoring/status-check.ci.test.ts',
    test: 'a remedy names the cluster and the credentials that the flags named',
    reason: '`status --wait` needs no `--timeout` any more, so the remedy omits it.',
  },
  {
    file: 'tests/sdk/partitions.test.ts',
    test: 'withPartitions rejects invalid arguments: Invalid options',
    reason: 'The message says what is wrong with the options. The code is the same.',
  },
];
