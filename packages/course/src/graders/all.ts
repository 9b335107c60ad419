/** The entry point of the bundle that `npm run course` builds with a student's code. */
import type { Exercise } from '../exercises.js';
import { gradeChecker } from './checker.js';
import { gradeCommit } from './commit.js';
import { gradeElection } from './election.js';
import { gradeEpoch } from './epoch.js';
import { gradeFollower } from './follower.js';
import { gradeHeartbeats } from './heartbeats.js';
import { gradeRecovery } from './recovery.js';
import { gradeRetry } from './retry.js';
import { gradeSync } from './sync.js';
import type { Stage } from './scenes-and-random-runs.js';

export { gradeLink } from './grade-lab-link.js';

export const GRADERS: Readonly<Record<Exercise['file'], (seeds: number) => Stage[]>> = {
  'durable-on-quorum.ts': gradeChecker,
  'leader.ts': gradeCommit,
  'election.ts': gradeElection,
  'follower.ts': gradeFollower,
  'heartbeats.ts': gradeHeartbeats,
  'epoch.ts': gradeEpoch,
  'sync.ts': gradeSync,
  'recovery.ts': gradeRecovery,
  'retry.ts': gradeRetry,
};
