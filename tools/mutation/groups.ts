/** Source files that keep one promise, and the tests that must notice when it is broken. */
export interface Group {
  /** The other paths are relative to this directory. */
  readonly directory: string;
  /** `name.ts`, or `name.ts:10-50` for a range of lines. */
  readonly sources: readonly string[];
  /** They run once for each mutant, so they must be fast and start no process. */
  readonly tests: readonly string[];
}

export const GROUPS: Readonly<Record<string, Group>> = {
  'client-session': {
    directory: 'packages/client-sdk/src/client/session',
    sources: ['expiry-clock.ts', 'zkl-session.ts'],
    tests: ['expiry-clock.test.ts', 'session-expiry.test.ts'],
  },
  'client-lock-queue': {
    directory: 'packages/client-sdk/src/recipes',
    sources: ['lock-queue/contender.ts', 'lock-queue/places.ts', 'internal/removal.ts', 'internal/holding.ts'],
    tests: [
      'lock-queue/contender.test.ts',
      'lock-queue/places.test.ts',
      'internal/removal.test.ts',
      'internal/holding.test.ts',
    ],
  },
  'client-lease': {
    directory: 'packages/client-sdk/src/recipes',
    sources: ['lease.ts'],
    tests: ['lease.test.ts'],
  },
  'client-drain': {
    directory: 'packages/client-sdk/src/engine/work',
    sources: ['drain.ts', 'signal-use.ts', 'work.ts'],
    tests: ['drain.test.ts', 'signal-use.test.ts', 'work.test.ts'],
  },
  'live-writer': {
    directory: 'packages/client-sdk/src',
    sources: ['recipes/live-value/live-writer.ts', 'client/typed-znode/update-znode.ts'],
    tests: ['recipes/live-value/live-writer.test.ts'],
  },
  schedule: {
    directory: 'packages/client-sdk/src/recipes/schedule',
    sources: ['plan.ts', 'attempt.ts'],
    tests: ['plan.test.ts', 'attempt.test.ts'],
  },
  'read-back': {
    directory: '.',
    sources: ['packages/client-sdk/src/client/typed-znode/read-back.ts'],
    tests: ['tests/sdk/json-rewrite.test.ts'],
  },
  commit: {
    directory: 'packages/consensus/src/core',
    sources: ['leader.ts', 'learner.ts', 'quorum.ts', 'read-barrier.ts', 'recovering-members.ts'],
    tests: [
      'leader.test.ts',
      'leader-safety.test.ts',
      'learner.test.ts',
      'learner-safety.test.ts',
      'quorum.test.ts',
      'read-barrier.test.ts',
      '../testing/story.test.ts',
    ],
  },
  election: {
    directory: 'packages/consensus/src/core',
    sources: ['election.ts'],
    tests: ['election.test.ts', 'election-safety.test.ts', '../testing/story.test.ts'],
  },
  'slow-servers': {
    directory: 'packages/consensus/src/core',
    sources: ['disk-health.ts', 'lag-detector.ts', 'leader-yield.ts', 'proposal-window.ts'],
    tests: [
      'lag-detector.test.ts',
      'leader-yield.test.ts',
      'proposal-window.test.ts',
      'slow-disks.test.ts',
      'learner.test.ts',
    ],
  },
  'write-window': {
    directory: 'packages/server/src/coordination/request',
    sources: ['write-window.ts'],
    tests: ['write-window.test.ts'],
  },
  'change-archive': {
    directory: 'packages/state-machine/src/history',
    sources: ['change-archive.ts'],
    tests: ['past-versions.test.ts'],
  },
  'session-expiry': {
    directory: 'packages/server/src/coordination/session',
    sources: ['session-expirer.ts', 'session-tracker.ts', 'session-checkpoints.ts'],
    tests: ['session-expirer.test.ts', 'session-tracker.test.ts', 'session-checkpoints.test.ts'],
  },
  'lock-queue': {
    directory: 'packages/server/src/coordination/queue',
    sources: ['lock-queues.ts', 'entry-queue.ts', '../../../../wire/src/lock-entries.ts'],
    tests: ['lock-queues.test.ts'],
  },
  authorization: {
    directory: 'packages/server/src/security/auth',
    sources: ['permit.ts', 'identify.ts', 'missing-rights.ts', 'session-mark.ts'],
    tests: ['permit.test.ts', 'missing-rights.test.ts', 'access-control.test.ts'],
  },
  credentials: {
    directory: 'packages/server/src/security/auth',
    sources: ['grant-tree.ts', 'signed-tokens.ts', '../../coordination/session/session-access.ts'],
    tests: ['policy.test.ts', 'signed-tokens.test.ts', '../../coordination/session/session-access.test.ts'],
  },
  audit: {
    directory: 'packages/server/src/security',
    sources: ['audit-log.ts', 'auth/audit-write.ts', '../coordination/request/write-completion.ts'],
    tests: [
      'audit-log.test.ts',
      'auth/audit-write.test.ts',
      'auth/access-control.test.ts',
      '../coordination/request/write-completion.test.ts',
    ],
  },
  leases: {
    directory: 'packages/server/src/coordination/lock',
    sources: ['acquisition.ts', 'use-lease.ts', 'lease.ts', 'repeat.ts'],
    tests: ['acquisition.test.ts', 'use-lease.test.ts'],
  },
};
