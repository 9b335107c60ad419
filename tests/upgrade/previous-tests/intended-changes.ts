import type { IntendedChange } from './verdict.js';

const NEW_LEVEL = 'The highest feature level is 8.';

/** The tests of `PREVIOUS_RELEASE` that fail on purpose. Empty the list when that changes. */
export const INTENDED_CHANGES: readonly IntendedChange[] = [
  {
    file: 'tests/backup/save.test.ts',
    test: 'saving a backup > a backup needs its grants until the last page, and appears in the log and the metrics',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/monitoring/metrics.test.ts',
    test: 'the metrics of a server > the metrics report disk space, the feature level and refused connections',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/restore/sources.test.ts',
    test: 'a restore from feature level 7 keeps the level and the ACLs, from a log and from a snapshot',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster > the feature level of a new cluster rises automatically, after which limits change on all servers at once',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster > a restarted server catches up with the feature level and limits that were set while it was down',
    reason: NEW_LEVEL,
  },
  {
    file: 'tests/sdk/levels.ci.test.ts',
    test: 'the feature level of a cluster created by release 0.1 > the feature level of an upgraded cluster waits for a request to rise, and a hold keeps it unchanged',
    reason: NEW_LEVEL,
  },
];
