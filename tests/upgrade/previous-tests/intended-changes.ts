import type { IntendedChange } from './verdict.js';

const NEW_CALLS = '`previewSchedule` and `Schedules.cancel` are new.';
const NEW_COMMANDS = '`schedules cancel` and `schedules preview` are new commands, and others have new flags.';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    file: 'packages/zookeeper/src/watches/watch-table.test.ts',
    test: 'many events > are not charged to each connection while they wait for the server',
    reason: 'A connection is charged for its references to waiting events, so that their sum is bounded.',
  },
  {
    file: 'tests/docs/command-line.test.ts',
    test: 'the reference of the command line tells what the table of commands holds',
    reason: NEW_COMMANDS,
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of options as the schema has it',
    reason: 'The page says that a change of an option needs a restart.',
  },
  {
    file: 'tests/docs/reference-pages.test.ts',
    test: 'keeps the reference of metrics as a server tells them',
    reason: 'There are new metrics for late watch events and a lost data directory.',
  },
  ...['install.md', 'operating/deploy.md', 'operating/kubernetes.md'].map((page) => ({
    file: 'tests/docs/sample-versions.quick.test.ts',
    test: `the images and tarballs in docs/${page} have the version of the packages`,
    reason: 'The earlier manual names the earlier version.',
  })),
  {
    file: 'tests/docs/site-pages.test.ts',
    test: 'the manual > is reachable from the README, and every page has a description',
    reason: 'The earlier architecture page links to `write-pacer.ts`, which was removed.',
  },
  {
    file: 'tests/docs/troubleshoot-page.test.ts',
    test: 'has a row for each reason to exit, with its exit code',
    reason: '`TOO_MANY_OPEN_FILES` is a new reason, which was reported as a failed disk.',
  },
  ...[
    'each has a section in the manual, to which its alert links',
    'ZklDataDirectoryLost has one severity and one remedy',
    'ZklVotersDisconnected has one severity and one remedy',
  ].map((test) => ({
    file: 'tests/monitoring/files.test.ts',
    test: `alerts and the problems of \`zkl status\` > ${test}`,
    reason: '`zkl status` has two new problems, which the earlier manual does not describe.',
  })),
  {
    file: 'tests/sdk/arguments.test.ts',
    test: 'lists every public function that has a parameter',
    reason: NEW_CALLS,
  },
  {
    file: 'tests/sdk/contract/complete.test.ts',
    test: 'the table has a row for every exported recipe, decorator and adapter',
    reason: NEW_CALLS,
  },
  {
    file: 'tests/sdk/schedule-turn.test.ts',
    test: 'a runner whose queue entry was replaced writes nothing',
    reason: 'It calls the internal `Turn.save`, which is now two methods.',
  },
  {
    file: 'tests/settle/settle.ci.test.ts',
    test: 'every public call has a row in calls.ts or nest-calls.ts',
    reason: NEW_CALLS,
  },
  {
    file: 'tests/settle/settle.ci.test.ts',
    test: 'every command has a row in commands.ts',
    reason: NEW_COMMANDS,
  },
];
