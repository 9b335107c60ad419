/** The entry point of the bundle that `npm run course` builds with a student's code. */
import type { Exercise } from '../exercises.ts';
import { gradeChecker } from './checker.ts';
import { gradeCommit } from './commit.ts';
import { gradeElection } from './election.ts';
import { gradeEpoch } from './epoch.ts';
import { gradeFollower } from './follower.ts';
import { gradeHeartbeats } from './heartbeats.ts';
import { gradeRecovery } from './recovery.ts';
import { gradeRetry } from './retry.ts';
import { gradeSync } from './sync.ts';
import type { Stage } from './scenes-and-random-runs.ts';

export { gradeLink } from './grade-lab-link.ts';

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
