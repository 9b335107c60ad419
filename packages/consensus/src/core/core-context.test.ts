import { expect, it, vi } from 'vitest';
import { endOf, weightOf, type Block } from './block.ts';
import { CoreContext } from './core-context.ts';
import { LearnerProgress } from './learner-progress.ts';
import { DEFAULT_TICKS } from './tick-timeouts.ts';
import { ZXID_ZERO, type Zxid } from './zxid.ts';

const BYTES = 100;

/** Creates a context that caches two blocks by default, and up to eight for lagging learners. */
function contextOf(): CoreContext {
  const weight = weightOf(blockAfter(ZXID_ZERO));
  return new CoreContext(
    {
      id: 1,
      voters: [1, 2, 3],
      ticks: { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 },
      random: () => 0,
      windowBytes: 8 * weight,
      recentBytes: 2 * weight,
      inflightBytes: 1_000,
      appendBytes: 1_000,
      emptyFolderVotes: 'auto',
    },
    { acceptedEpoch: 1, currentEpoch: 1, lastZxid: ZXID_ZERO, committed: ZXID_ZERO, damaged: false },
  );
}

function blockAfter(prev: Zxid): Block {
  return {
    epoch: 1,
    leader: 1,
    firstCounter: prev.counter + 1,
    count: 1,
    prevEpoch: prev.epoch,
    prevCounter: prev.counter,
    committedEpoch: 0,
    committedCounter: 0,
    timeMs: 0,
    payload: new Uint8Array(BYTES),
    record: undefined,
  };
}

/** Appends blocks one at a time, and marks each as durable and applied. */
function grow(ctx: CoreContext, blocks: number): void {
  for (let i = 0; i < blocks; i++) {
    const block = blockAfter(ctx.last);
    ctx.append(block);
    ctx.persisted(ctx.outbox.takePersist()!.batch);
    ctx.onApplied(endOf(block));
  }
}

function learnerAt(counter: number): LearnerProgress {
  const learner = new LearnerProgress(2, 1, 'voter', 1, { now: 0, ticks: DEFAULT_TICKS });
  learner.stage = 'sending';
  if (counter > 0) learner.onDurable({ epoch: 1, counter });
  return learner;
}

it('the block cache evicts old blocks early when no learner needs them', () => {
  const ctx = contextOf();
  grow(ctx, 20);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 18 });
  ctx.learners = new Map([[2, learnerAt(20)]]);
  grow(ctx, 1);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 19 });
});

it('the block cache keeps the blocks that a lagging learner needs, up to its size limit', () => {
  const ctx = contextOf();
  grow(ctx, 5);
  ctx.learners = new Map([[2, learnerAt(4)]]);
  grow(ctx, 6);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 4 });
  grow(ctx, 9);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 12 });
  // The learner has caught up, so the cache can shrink again.
  ctx.learners = new Map([[2, learnerAt(20)]]);
  grow(ctx, 1);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 19 });
});

it('the block cache evicts unapplied blocks beyond its size limit, once they are committed and durable', () => {
  const ctx = contextOf();
  const append = (blocks: number): number => {
    for (let i = 0; i < blocks; i++) ctx.append(blockAfter(ctx.last));
    return ctx.outbox.takePersist()!.batch;
  };
  const [first, second, third] = [append(3), append(17), append(1)];
  ctx.commitTo({ epoch: 1, counter: 5 });
  ctx.persisted(first);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 3 });
  ctx.persisted(second);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 5 });
  ctx.commitTo(ctx.last);
  ctx.persisted(third);
  expect(ctx.window.base).toEqual({ epoch: 1, counter: 13 });
});

it('a backlog of blocks and reads ends without a shift for each, which would copy the queue', () => {
  const BACKLOG = 1_000;
  const ctx = contextOf();
  const learner = learnerAt(0);
  ctx.learners = new Map([[2, learner]]);
  for (let i = 0; i < BACKLOG; i++) {
    const block = blockAfter(ctx.last);
    ctx.append(block);
    ctx.disk.onWrite(ctx.outbox.takePersist()!);
    learner.onSent([block]);
    // The pong shows that the block has arrived, although it is not durable.
    learner.link.onAck(ctx.last);
    ctx.assertions.onReadQueued();
  }
  learner.onPong(ctx.nextNumber());
  const shift = vi.spyOn(Array.prototype, 'shift');
  ctx.persisted(BACKLOG);
  learner.onDurable(ctx.last);
  ctx.assertions.onReadsServed(BACKLOG, ctx.committed);
  const shifts = shift.mock.calls.length;
  shift.mockRestore();
  expect(shifts).toBe(0);
  expect([ctx.durable, ctx.disk.unwrittenBytes, learner.inflightBytes]).toEqual([ctx.last, 0, 0]);
});
