import type { IntendedChange } from './verdict.js';

const NEW_LEVEL = 'The highest feature level is 7 instead of 6.';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    file: 'packages/state-machine/src/rules/rules.test.ts',
    test: 'the cluster settings from feature level 1 on > replicated cluster settings throw StateMachineFault if the log raises the level beyond what this release supports',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/backup/save.test.ts',
    test: 'saving a backup > a backup needs its grants until the last page, and appears in the log and the metrics',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/cli/commands.test.ts',
    test: 'the shell, with lines piped in > the shell continues after an invalid line, and then exits with 1',
    reason: 'An open quote continues on the next lines, which therefore do not run as commands.',
  },
  {
    file: 'tests/cli/schedule.test.ts',
    test: '["--cron","@daily","--","dump pg://me:secret@db/orders"] fails at the start, and creates no job',
    reason: 'The error omits all arguments of the command, because any of them may be a password.',
  },
  {
    file: 'tests/cli/shell-paths.test.ts',
    test: "the shell's help begins with the first steps, and lists them once",
    reason: 'The help ends with the first steps, so that they stay on the screen.',
  },
  {
    file: 'tests/docs/command-line.test.ts',
    test: 'the reference of the command line tells what the table of commands holds',
    reason: '`zkl kubernetes secrets` is a new command.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of errors as the table has it',
    reason: 'The advice for `TOO_MANY_CONNECTIONS` also covers a lack of memory for TLS.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of options as the schema has it',
    reason: 'The text of `initialClusterState` advises `existing` once the cluster has started.',
  },
  {
    file: 'tests/lab/course.nightly.test.ts',
    test: '',
    reason: "The course's private sources have moved from `tools` to `packages`.",
  },
  {
    file: 'tests/members/upgrade.nightly.test.ts',
    test: 'a cluster of release 0.2 > a cluster of release 0.2 is upgraded, rolled back, upgraded and grown under load without a failed call',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/monitoring/metrics.test.ts',
    test: 'the metrics of a server > the metrics report disk space, the feature level and refused connections',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/restore/sources.test.ts',
    test: 'a restore > a restore from feature level 6 keeps the level and the ACLs, from a log and from a snapshot',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster > a restarted server catches up with the feature level and limits that were set while it was down',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster > the feature level of a new cluster rises automatically, after which limits change on all servers at once',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster > the feature level rises from 3 to 4 as soon as a follower enables ZooKeeper clients, while level 6 still waits',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster created by release 0.1 > the feature level of an upgraded cluster waits for a request to rise, and a hold keeps it unchanged',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/lock-failures/functions.test.ts',
    test: 'a claim whose missing parent cannot be created at once > ends with NO_AUTH after NO_AUTH and NO_AUTH',
    reason: 'A third attempt omits the marker of implicit containers, which a policy may refuse.',
  },
  {
    file: 'tests/upgrade/levels.nightly.test.ts',
    test: 'a cluster of release 0.3 is upgraded, rolled back and raised to feature level 6 under load, and no call fails',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/upgrade/wrong-clock.ci.test.ts',
    test: 'a clock that was a year ahead on release 0.6 > stays in a mixed cluster, is reported, and is corrected by feature level 6',
    reason: NEW_LEVEL,
  },
];
