import { expect, it } from 'vitest';
import { CoreContext } from '../core/core-context.ts';
import { Learner } from '../core/learner.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import { DEFAULT_TIMING, ticksOf } from './options.ts';

it.each([
  [500, 0, 500],
  [500, 0.999, 550],
  [2_000, 0.999, 2_200],
  [200, 0.999, 200],
])('with an election timeout of %i ms and the random number %f, a follower waits %i ms', (timeoutMs, random, ms) => {
  const ticks = ticksOf({ ...DEFAULT_TIMING, electionTimeoutMs: timeoutMs });
  const bytes = { windowBytes: 1_000, recentBytes: 1_000, inflightBytes: 1_000, appendBytes: 1_000 };
  const ctx = new CoreContext(
    { id: 2, voters: [1, 2, 3], ticks, ...bytes, random: () => random, emptyFolderVotes: 'auto' },
    { acceptedEpoch: 1, currentEpoch: 1, lastZxid: ZXID_ZERO, committed: ZXID_ZERO, damaged: false },
  );
  const learner = new Learner(ctx, 1);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 2 });
  learner.onMessage(1, { kind: 'sync', attempt, mode: 'diff', zxid: ZXID_ZERO });
  learner.onMessage(1, { kind: 'newLeader', attempt, epoch: 2, zxid: ZXID_ZERO });
  learner.onMessage(1, { kind: 'upToDate', attempt, committed: ZXID_ZERO });
  expect(learner.serving).toBe(true);
  expect(learner.patienceTicks * DEFAULT_TIMING.tickMs).toBe(ms);
});
