import { describe, expect, it } from 'vitest';
import { CoreContext } from './core-context.ts';
import { Learner } from './learner.ts';
import type { Zxid } from './zxid.ts';

const of = (epoch: number, counter: number): Zxid => ({ epoch, counter });

/** Creates the context of a former leader of epoch 7, whose last writes no other server has. */
function deposed(): CoreContext {
  const options = {
    id: 2,
    voters: [1, 2, 3],
    ticks: { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 },
    random: () => 0,
    windowBytes: 1_000,
    recentBytes: 1_000,
    inflightBytes: 1_000,
    appendBytes: 1_000,
    emptyFolderVotes: 'auto',
  } as const;
  return new CoreContext(options, {
    acceptedEpoch: 7,
    currentEpoch: 7,
    lastZxid: of(7, 120),
    committed: of(7, 90),
    damaged: false,
  });
}

it('a learner ignores a TRUNC that arrives after a snapshot of the same attempt (seed 9027933)', () => {
  const ctx = deposed();
  const learner = new Learner(ctx, 1);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  ctx.resetTo(of(8, 10));
  learner.onSnapshotInstalled(attempt);

  learner.onMessage(1, { kind: 'sync', attempt, mode: 'trunc', zxid: of(7, 100) });
  expect(ctx.transition).toBeUndefined();
  expect(ctx.last).toEqual(of(8, 10));

  learner.onMessage(1, { kind: 'sync', attempt, mode: 'snap', zxid: of(8, 10) });
  learner.onMessage(1, { kind: 'newLeader', attempt, epoch: 8, zxid: of(8, 10) });
  expect(ctx.transition).toBeUndefined();
  expect(ctx.currentEpoch).toBe(8);
});

it('a learner truncates its log at the zxid of a TRUNC message', () => {
  const ctx = deposed();
  const learner = new Learner(ctx, 1);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  learner.onMessage(1, { kind: 'sync', attempt, mode: 'trunc', zxid: of(7, 100) });
  expect(ctx.transition).toBeUndefined();
  expect(ctx.last).toEqual(of(7, 100));
});

it('a learner that waits for its disk answers pings only after it has checked the epoch', () => {
  const ctx = deposed();
  ctx.promise(8);
  ctx.disk.onWrite(ctx.outbox.takePersist()!);
  const learner = new Learner(ctx, 1);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'ping', attempt, barrier: 1, committed: ctx.last });
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  learner.onMessage(1, { kind: 'ping', attempt, barrier: 2, committed: ctx.last });
  expect(ctx.outbox.takeSend()).toEqual([{ to: 1, message: { kind: 'pong', attempt, barrier: 2 } }]);
  expect(ctx.committed).toEqual(of(7, 90));
});

it.each([
  ['joins an election if the pings have stopped (liveness seed 79001180)', ['sync', 'ping', 'wait'], true],
  ['stays while pings arrive', ['sync', 'ping', 'wait', 'ping'], false],
  ['stays while bytes arrive', ['sync', 'ping', 'wait', 'bytes'], false],
  ['stays with a leader that has never pinged it', ['sync', 'wait'], false],
  ['stays while a snapshot may be in transit', ['ping', 'wait'], false],
] as const)('a synchronizing learner %s', (_title, steps, joins) => {
  const ctx = deposed();
  const learner = new Learner(ctx, 1, 8);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  const actions = {
    sync: () => learner.onMessage(1, { kind: 'sync', attempt, mode: 'diff', zxid: ctx.last }),
    ping: () => learner.onMessage(1, { kind: 'ping', attempt, barrier: ctx.now, committed: ctx.last }),
    bytes: () => learner.onReceiving(1),
    wait: () => (ctx.now += ctx.ticks.election),
  };
  for (const step of steps) actions[step]();
  const vote = { leader: 3, epoch: 8, zxid: ctx.last };
  expect(learner.onLooking(3, { kind: 'notification', state: 'looking', round: 1, vote, standing: 'voter' })).toBe(
    joins,
  );
});

describe('while a large message arrives', () => {
  const TICKS_MAX = 1_000;

  function serving(ctx: CoreContext): Learner {
    const learner = new Learner(ctx, 1);
    const { attempt } = learner;
    learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
    learner.onMessage(1, { kind: 'sync', attempt, mode: 'diff', zxid: ctx.last });
    learner.onMessage(1, { kind: 'newLeader', attempt, epoch: 8, zxid: ctx.last });
    learner.onMessage(1, { kind: 'upToDate', attempt, committed: ctx.last });
    return learner;
  }

  function receiveUntil(ctx: CoreContext, learner: Learner, isDone: () => boolean): number {
    while (!isDone() && ctx.now < TICKS_MAX) {
      learner.onReceiving(1);
      ctx.now++;
      learner.onTick();
      learner.flush();
    }
    return ctx.now;
  }

  it.each([['for two synchronization timeouts more', [1, 2], 71]])('a follower waits %s', (_title, pings, ticks) => {
    const ctx = deposed();
    const learner = serving(ctx);
    for (const barrier of pings)
      learner.onMessage(1, { kind: 'ping', attempt: learner.attempt, barrier, committed: ctx.last });
    expect(receiveUntil(ctx, learner, () => ctx.transition !== undefined)).toBe(ticks);
  });

  it.each([
    ['without limit for a serving leader', 8, TICKS_MAX],
    ['only briefly for a leader that holds up an election', 7, 63],
  ])('a synchronizing learner waits %s, and acknowledges no block', (_title, reportedEpoch, ticks) => {
    const ctx = deposed();
    const learner = new Learner(ctx, 1, reportedEpoch);
    const { attempt } = learner;
    learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
    expect(receiveUntil(ctx, learner, () => ctx.transition !== undefined)).toBe(ticks);
    expect(ctx.outbox.takeSend().at(-1)?.message).toEqual({ kind: 'ack', attempt, zxid: of(0, 0) });
  });

  it('a follower whose pings are as old as its data lags until a probe returns in time', () => {
    const ctx = deposed();
    const learner = serving(ctx);
    const { attempt } = learner;
    const lagsAfterPing = (): boolean => {
      learner.onMessage(1, { kind: 'ping', attempt, barrier: ctx.now, committed: ctx.last });
      return learner.isLagging;
    };
    expect(receiveUntil(ctx, learner, lagsAfterPing)).toBe(5 * ctx.ticks.sync);
    learner.onMessage(1, { kind: 'readReply', attempt, request: 1, zxid: ctx.last });
    learner.flush();
    expect(learner.isLagging).toBe(true);
    learner.onMessage(1, { kind: 'readReply', attempt, request: 2, zxid: ctx.last });
    expect(learner.isLagging).toBe(false);
  });
});

it.each([true, false])('a learner ends an attempt that its leader starts again (serving: %s)', (serving) => {
  const ctx = deposed();
  const learner = new Learner(ctx, 1);
  const { attempt } = learner;
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  learner.onMessage(1, { kind: 'sync', attempt, mode: 'diff', zxid: ctx.last });
  learner.onMessage(1, { kind: 'newLeader', attempt, epoch: 8, zxid: ctx.last });
  if (serving) learner.onMessage(1, { kind: 'upToDate', attempt, committed: ctx.last });
  expect(learner.serving).toBe(serving);
  expect(ctx.transition).toBeUndefined();
  learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch: 8 });
  expect(ctx.transition).toMatchObject({ to: 'looking' });
});
