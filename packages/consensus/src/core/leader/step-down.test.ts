import { expect, it, vi } from 'vitest';
import { createContext, zxidOf } from '../../testing/sample-core-context.ts';
import { blocksQuorum, hasSlowLinks, onFollowerLost, shouldStepDown } from './step-down.ts';
import { LearnerProgress } from '../learner-progress.ts';
import { DEFAULT_TICKS } from '../tick-timeouts.ts';

const SECOND = 40;

/** A leader whose writes wait before the log: it sends the next block only after each ack. */
function leaderWith(mbits: number[], { pauseTicks = 6, blockBytes = 125_000, lateAckTicks = 0 } = {}) {
  const ctx = createContext({}, { ticks: DEFAULT_TICKS, appendBytes: 1 << 20 });
  const learners = mbits.map((mbit, index) => {
    const clock = { now: 0, ticks: ctx.ticks };
    const learner = new LearnerProgress(2 * index + 1, 1, 'voter', 4, clock);
    learner.synced = true;
    const run = (ticks: number) => {
      for (let tick = 0; tick < ticks; tick++, clock.now++) learner.link.onAllSent();
    };
    for (let counter = 1; clock.now < 20 * SECOND; counter++) {
      run(pauseTicks);
      learner.link.onSent(zxidOf(5, counter), blockBytes);
      run((SECOND * blockBytes) / (mbit * 125_000));
      if (counter % 2 === 0) run(lateAckTicks);
      learner.link.onAck(zxidOf(5, counter));
    }
    return [learner.id, learner] as const;
  });
  ctx.learners = new Map(learners);
  return ctx;
}

it.each([
  ['both links are slow (liveness seed 83300314)', [0.4, 0.4], true],
  ['one link is fast enough', [0.4, 5], false],
  ['the others are no quorum', [0.4], false],
])('if %s, with %j Mbit/s, a leader steps down: %s', (_name, mbits, stepsDown) => {
  expect(hasSlowLinks(leaderWith(mbits))).toBe(stepsDown);
});

it('a leader stays if its slow links are idle between the writes', () => {
  expect(hasSlowLinks(leaderWith([0.4, 0.4], { pauseTicks: SECOND }))).toBe(false);
});

it('a leader steps down for slow links at most once in ten minutes', () => {
  const ctx = leaderWith([0.4, 0.4]);
  ctx.slowLinksAt = SECOND;
  ctx.now = 601 * SECOND - 1;
  expect(hasSlowLinks(ctx)).toBe(false);
  ctx.now++;
  expect(hasSlowLinks(ctx)).toBe(true);
});

it('a leader stays if its links are fast enough, but a large block is only partly delivered', () => {
  expect(hasSlowLinks(leaderWith([3.7, 3.7], { blockBytes: 1_500_000 }))).toBe(false);
});

it('a leader steps down if large values saturate links of half the supported bandwidth', () => {
  expect(hasSlowLinks(leaderWith([2.5, 2.5], { blockBytes: 1_000_000 }))).toBe(true);
});

it('a leader stays if its links are fast enough, but acks wait behind forwarded writes', () => {
  expect(hasSlowLinks(leaderWith([5, 5], { blockBytes: 1_000_000, lateAckTicks: 3 * SECOND }))).toBe(false);
});

it.each([
  { aheadAck: 0.5, waitingAck: 0.5, seconds: 1.5, stepsDown: true },
  { aheadAck: 0.5, waitingAck: 1, seconds: 3.5, stepsDown: false },
  { aheadAck: 0.5, waitingAck: 3_600, seconds: 4, stepsDown: true },
  { aheadAck: 1, waitingAck: 0.5, seconds: 3_600, stepsDown: false },
])('a leader with a hung disk forgets only the slow ack of a follower that waits for a read: %j', (each) => {
  const ctx = createContext({}, { ticks: DEFAULT_TICKS });
  const [ahead, waiting] = [1, 3].map((id) => new LearnerProgress(id, 1, 'voter', 4, ctx));
  Object.assign(ahead!, { synced: true, durable: ctx.last, ackTicks: each.aheadAck * SECOND });
  Object.assign(waiting!, { stage: 'history', ackTicks: each.waitingAck * SECOND });
  ctx.learners = new Map([ahead!, waiting!].map((learner) => [learner.id, learner]));
  ctx.disk.onWrite({ batch: 1, blocks: [], truncateTo: ctx.last, hardState: undefined, repaired: false, release: [] });
  ctx.disk.onServingTick();
  ctx.now = each.seconds * SECOND;
  expect(blocksQuorum(ctx)).toBe(each.stepsDown);
});

it.each([
  { isFailed: true, counts: true, left: [1], stepsDown: [false, false, true, false] },
  { isFailed: false, counts: true, left: [1], stepsDown: [false, false, false, false] },
  { isFailed: true, counts: false, left: [1], stepsDown: [false, false, false, false] },
  { isFailed: true, counts: true, left: [1, 3], stepsDown: [false, false, false, false] },
])('a leader steps down once it has lost a needed follower three times with a failed disk: %j', (each) => {
  const ctx = createContext({}, { ticks: DEFAULT_TICKS, voters: [1, 2, 3] });
  const slowLearner = (id: number, counts = true): LearnerProgress => {
    const learner = Object.assign(new LearnerProgress(id, 1, 'voter', 4, ctx), { ackTicks: 3_600 * SECOND });
    return Object.defineProperty(learner, 'counts', { value: counts });
  };
  ctx.learners = new Map(each.left.map((id) => [id, slowLearner(id)]));
  const isFailed = vi.spyOn(ctx.disk, 'isFailed', 'get');
  const afterLoss = (): boolean => {
    isFailed.mockReturnValue(each.isFailed);
    onFollowerLost(ctx, slowLearner(3, each.counts));
    isFailed.mockReturnValue(true);
    return shouldStepDown(ctx);
  };
  const steps = [afterLoss(), afterLoss(), afterLoss()];
  ctx.onServing('leading');
  expect([...steps, afterLoss()]).toEqual(each.stepsDown);
});
