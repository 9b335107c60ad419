import { describe, expect, it, vi } from 'vitest';
import { createContext, zxidOf } from '../testing/sample-core-context.ts';
import { ConsensusFault } from './assert.ts';
import type { Block } from './block.ts';
import { ConsensusCore } from './consensus-core.ts';
import type { CoreContext } from './core-context.ts';
import type { PersistBatch, Status } from './core-io.ts';
import { LearnerProgress } from './learner-progress.ts';
import type { MemberList } from './member-list.ts';
import type { AckEpoch, Message } from './messages.ts';
import { Quorums } from './quorum.ts';
import { ZXID_ZERO } from './zxid.ts';

// These tests take the place of a role with a bug. They act on the context of server 2, whose log
// ends at 4:11 and is committed up to 4:5. The new epoch is 5.
const [attempt, epoch] = [7, 5];
const [last, next] = [zxidOf(4, 11), zxidOf(5, 1)];
const LOOKING: Status = { role: 'looking', serving: false, epoch: 4, leader: undefined };
const PROMISE: AckEpoch = {
  kind: 'ackEpoch',
  attempt,
  epoch,
  counts: true,
  currentEpoch: 4,
  lastZxid: last,
  standing: 'voter',
};

function expectFailure(rule: string, act: () => unknown): void {
  expect(act).toThrow(`consensus assertion failed (${rule})`);
}

function endTurn(ctx: CoreContext, status = LOOKING): PersistBatch | undefined {
  const ready = ctx.outbox.takeReady(undefined, undefined, false);
  ctx.assertions.checkReady(ready, status);
  return ready.persist;
}

const store = (ctx: CoreContext): void => ctx.persisted(endTurn(ctx)!.batch);

function listOf(...voters: number[][]): MemberList {
  const members = [1, 2, 3, 4, 5].map((id) => ({ id, address: `server-${id}`, wantsVote: true }));
  return { voters, members, removed: [], highestId: 5 };
}

function blockOf({ last: prev }: CoreContext, changes: Partial<Block> = {}): Block {
  const position = { epoch, firstCounter: prev.epoch === epoch ? prev.counter + 1 : 1, count: 1 };
  const before = { prevEpoch: prev.epoch, prevCounter: prev.counter, committedEpoch: 4, committedCounter: 5 };
  return { ...position, ...before, leader: 2, timeMs: 0, payload: new Uint8Array(0), record: undefined, ...changes };
}

const STEPS = ['elected', 'promising', 'promised', 'adopting', 'adopted', 'serving'] as const;

/** A leader that has correctly come this far, with server 1 as its only learner. */
function leaderAt(step: (typeof STEPS)[number], ctx = createContext()) {
  const learner = new LearnerProgress(1, attempt, 'voter', 4, ctx);
  Object.assign(learner, { promiseCounts: true, currentEpoch: 4, lastZxid: last, synced: true, durable: last });
  ctx.learners = new Map([[1, learner]]);
  const steps = [
    () => ctx.assertions.onRole('leading'),
    () => ctx.promise(epoch),
    () => store(ctx),
    () => ctx.adopt(epoch),
    () => store(ctx),
    () => ctx.onServing('leading'),
  ];
  for (const take of steps.slice(0, STEPS.indexOf(step) + 1)) take();
  return { ctx, learner };
}

describe('a new leader stops', () => {
  it('if it is damaged', () => {
    expectFailure('a damaged server does not lead', () => leaderAt('elected', createContext({ damaged: true })));
  });

  it('if a learner has already promised its epoch', () => {
    const { ctx } = leaderAt('elected');
    ctx.learners = new Map([[1, new LearnerProgress(1, attempt, 'voter', epoch, ctx)]]);
    expectFailure('a new epoch is above the promises of all learners', () => ctx.promise(epoch));
  });

  it('if it adopts the epoch before its promise is durable', () => {
    const { ctx } = leaderAt('promising');
    ctx.persisted(endTurn(ctx)!.batch - 1);
    expectFailure('a leader adopts an epoch after its own promise is durable', () => ctx.adopt(epoch));
  });

  it.each([{ promiseCounts: false }, { recovering: true }, { standing: 'damaged' }])(
    'if it counts a promise with %j',
    (change) => {
      const { ctx, learner } = leaderAt('promised');
      Object.assign(learner, change);
      expectFailure('a leader adopts an epoch that a quorum has promised', () => ctx.adopt(epoch));
    },
  );

  it.each([{ lastZxid: zxidOf(4, 12) }, { currentEpoch: 5, lastZxid: ZXID_ZERO }])(
    'if it overlooks the history %j',
    (change) => {
      const { ctx, learner } = leaderAt('promised');
      Object.assign(learner, change);
      expectFailure('a leader has the best history of its quorum', () => ctx.adopt(epoch));
    },
  );

  it('if it serves before its epoch is durable', () => {
    const { ctx } = leaderAt('adopting');
    expectFailure('a leader serves after its own epoch is durable', () => ctx.onServing('leading'));
  });

  it.each([{ synced: false }, { durable: zxidOf(4, 10) }])('if it serves on a learner with %j', (change) => {
    const { ctx, learner } = leaderAt('adopted');
    Object.assign(learner, change);
    expectFailure('a leader serves after a quorum has stored its history', () => ctx.onServing('leading'));
  });

  it('if it commits before it serves', () => {
    expectFailure('a leader commits what a quorum has stored', () => leaderAt('adopted').ctx.commitTo(last));
  });
});

describe('a serving leader stops', () => {
  it('if it has promised a later epoch', () => {
    const { ctx } = leaderAt('serving');
    const status: Status = { role: 'leading', serving: true, epoch, leader: 2 };
    endTurn(ctx, status);
    ctx.promise(epoch + 1);
    expectFailure('a leader serves the last epoch that it has promised', () => endTurn(ctx, status));
  });

  it.each<[string, Partial<Block>]>([
    ['a leader proposes only in the epoch that it serves', { epoch: 6 }],
    ['a block reports only commits that have happened', { committedCounter: 6 }],
    ['the voters change only by joint consensus', { members: listOf([1, 2, 4]) }],
    ['the voters change only by joint consensus', { members: listOf([1, 2], [1, 2, 4]) }],
  ])('unless %s', (rule, changes) => {
    const { ctx } = leaderAt('serving');
    expectFailure(rule, () => ctx.append(blockOf(ctx, changes)));
  });

  it('if it proposes a member list before the last one is committed', () => {
    const { ctx } = leaderAt('serving');
    ctx.append(blockOf(ctx, { members: listOf([1, 2, 3], [3, 4, 5]) }));
    const final = blockOf(ctx, { members: listOf([3, 4, 5]) });
    expectFailure('a member list is proposed after the last one is committed', () => ctx.append(final));
  });

  it.each([
    ['that its own disk lacks', false, {}, undefined],
    ['that the learner lacks', true, { durable: last }, undefined],
    ['on a learner that has not adopted the epoch', true, { synced: false }, undefined],
    ['on a recovering member', true, { recovering: true }, undefined],
    ['on the old voters alone', true, {}, listOf([1, 2, 3], [2, 3])],
  ])('if it commits a block %s', (_name, isStored, change, members) => {
    const { ctx, learner } = leaderAt('serving');
    ctx.append(blockOf(ctx, { members }));
    if (isStored) store(ctx);
    Object.assign(learner, { durable: next, ...change });
    expectFailure('a leader commits what a quorum has stored', () => ctx.commitTo(next));
    expect(ctx.committed).toEqual(zxidOf(4, 5));
  });

  it.each([4, 6])('if it serves a read at 4:%i, with the commit point at 4:5', (counter) => {
    const { assertions } = leaderAt('serving').ctx;
    assertions.onReadQueued();
    expectFailure('a read sees all earlier commits, and only commits', () =>
      assertions.onReadsServed(1, zxidOf(4, counter)),
    );
  });

  it('if it serves a read on the pong for an earlier one', () => {
    const { ctx, learner } = leaderAt('serving');
    const serve = () => ctx.assertions.onReadsServed(1, ctx.committed);
    ctx.assertions.onReadQueued();
    learner.onPong(ctx.nextNumber());
    ctx.assertions.onReadQueued();
    serve();
    expectFailure('a read is served after a quorum has answered a later ping', serve);
  });

  it.each([
    ['an uncommitted block', zxidOf(5, 2), last],
    ['a commit from before it joined', next, next],
    ['a commit of an earlier epoch', last, ZXID_ZERO],
  ])('if it admits a recovering member after %s', (_name, admission, recoveringSince) => {
    const { ctx, learner } = leaderAt('serving');
    ctx.append(blockOf(ctx));
    store(ctx);
    learner.onDurable(next);
    ctx.commitTo(next);
    Object.assign(learner, { admission, recoveringSince });
    ctx.outbox.send(1, { kind: 'newLeader', attempt, epoch, zxid: admission });
    expectFailure('a recovering member is admitted after a new commit', () => endTurn(ctx));
  });
});

describe('any server stops', () => {
  it.each<[string, 'send' | 'release', Message]>([
    ['a message reports only commits that have happened', 'send', { kind: 'commit', attempt, committed: last }],
    ['a block is acknowledged after it is durable', 'send', { kind: 'ack', attempt, zxid: next }],
    ['an epoch is acknowledged after it is durable', 'send', PROMISE],
    ['an epoch is acknowledged after it is durable', 'send', { kind: 'ackNewLeader', attempt, epoch, zxid: last }],
    ['an epoch is announced after it is durable', 'send', { kind: 'leaderInfo', attempt, epoch }],
    ['only a voter claims a vote', 'send', { kind: 'followerInfo', attempt, acceptedEpoch: 4, standing: 'voter' }],
    [
      'initial members are named only when the epoch is chosen',
      'send',
      { kind: 'newLeader', attempt, epoch: 0, zxid: ZXID_ZERO },
    ],
    ['an acknowledged block is in the log', 'release', { kind: 'ack', attempt, zxid: next }],
    ['a server follows no epoch below its promise', 'release', { ...PROMISE, epoch: 3, counts: false }],
    ['a promise counts only when it is first stored', 'release', PROMISE],
    [
      'only a leader without a history names initial members',
      'release',
      { kind: 'newLeader', attempt, epoch: 0, zxid: ZXID_ZERO },
    ],
  ])('unless %s (%s)', (rule, how, message) => {
    const ctx = createContext({ damaged: true });
    ctx.outbox[how](1, message);
    expectFailure(rule, () => endTurn(ctx));
  });

  it.each<[string, (ctx: CoreContext) => unknown]>([
    ['the commit point never goes back', (ctx) => (ctx.committed = zxidOf(4, 4))],
    ['the commit point is within the log', (ctx) => ctx.assertions.onCommit(next)],
    ['the durable part is within the log', (ctx) => (ctx.durable = next)],
    ['no committed block is truncated', (ctx) => ctx.outbox.truncateTo(zxidOf(4, 4))],
    ['the stored epochs never go back', (ctx) => ctx.outbox.hardState({ acceptedEpoch: 3, currentEpoch: 4 }, false)],
    ['the stored epochs never go back', (ctx) => ctx.outbox.hardState({ acceptedEpoch: 4, currentEpoch: 3 }, false)],
  ])('unless %s', (rule, act) => {
    const ctx = createContext();
    expectFailure(rule, () => [act(ctx), endTurn(ctx)]);
  });

  it('if a second promise of an epoch counts', () => {
    const ctx = createContext();
    const promise = () => {
      ctx.outbox.hardState({ acceptedEpoch: epoch, currentEpoch: 4 }, false);
      ctx.outbox.release(1, PROMISE);
      endTurn(ctx);
    };
    promise();
    expectFailure('a promise counts only when it is first stored', promise);
  });

  it('if it keeps the member list of a truncated block', () => {
    const ctx = createContext();
    ctx.truncateTo(last);
    ctx.memberLists.reset({ zxid: next, list: listOf([1, 2, 3]) });
    expectFailure('a member list is truncated with its block', () => endTurn(ctx));
  });

  it('if it forgets the member list of a block that a truncation keeps', () => {
    const ctx = createContext({ memberLists: [{ zxid: last, list: listOf([1, 2, 3]) }] });
    ctx.truncateTo(last);
    vi.spyOn(ctx.memberLists, 'truncateTo').mockImplementation(() => ctx.memberLists.reset(undefined));
    expectFailure('a member list stays as long as its block', () => ctx.truncateTo(last));
  });

  it.each([
    ['before Sync', false, last],
    ['more than its leader', true, zxidOf(4, 10)],
  ])('if it commits %s', (_name, hasSync, committed) => {
    const ctx = createContext();
    ctx.assertions.onRole('following');
    if (hasSync) ctx.assertions.onLeaderMessage({ kind: 'sync', attempt, mode: 'diff', zxid: last });
    ctx.assertions.onLeaderMessage({ kind: 'commit', attempt, committed });
    expectFailure('a follower commits what its leader reports, after Sync', () => ctx.commitTo(last));
  });
});

describe('a failed assertion', () => {
  it('describes the state, says what to do, and fails every later turn', () => {
    const { ctx } = leaderAt('serving');
    ctx.append(blockOf(ctx));
    const message =
      'consensus assertion failed (a leader commits what a quorum has stored): at 0x500000001, server 2 (voter, leading), ' +
      'acceptedEpoch 5 (stored 5), currentEpoch 5 (stored 5), log 0x500000001, durable 0x40000000b, committed 0x400000005, ' +
      'voters [[1,2,3]], learner 1 (voter, synced, durable 0x40000000b). This is a bug in zkl: please report it with ' +
      'this message. The server stopped before it sent or stored the result, so it is safe to restart it';
    expect(() => ctx.commitTo(next)).toThrow(new ConsensusFault(message));
    for (let turn = 0; turn < 2; turn++) expect(() => endTurn(ctx)).toThrow(message);
  });

  it('keeps a whole core from handing out any more work, even once the bug is gone', () => {
    const disk = { acceptedEpoch: 4, currentEpoch: 4, lastZxid: last, committed: last, damaged: false };
    const core = new ConsensusCore({ ...createContext().options, voters: [2] }, disk);
    for (let turn = 0; turn < 2; turn++) core.step({ kind: 'persisted', batch: core.takeReady().persist!.batch });
    core.step({ kind: 'propose', ticket: 1, count: 1, payload: new Uint8Array(1), timeMs: 0 });
    const bug = vi.spyOn(Quorums.prototype, 'reachedByQuorum').mockReturnValue(next);
    try {
      expectFailure('a leader commits what a quorum has stored', () => core.takeReady());
    } finally {
      bug.mockRestore();
    }
    expectFailure('a leader commits what a quorum has stored', () => core.takeReady());
  });

  it('cannot come from what the disk holds, because a restart would not clear it', () => {
    const beyondLog = { zxid: next, list: listOf([1, 2, 3]) };
    const disk = { acceptedEpoch: 2, currentEpoch: 3, lastZxid: last, committed: next, damaged: false };
    const core = new ConsensusCore(createContext().options, { ...disk, memberLists: [beyondLog] });
    for (const peer of [1, 3]) core.step({ kind: 'peerUp', peer });
    expect(new Set(core.takeReady().send.map(({ to }) => to))).toEqual(new Set([1, 3]));

    const unsorted = { zxid: zxidOf(4, 1), list: listOf([3, 1, 2]) };
    const { ctx } = leaderAt('serving', createContext({ memberLists: [unsorted] }));
    ctx.append(blockOf(ctx, { members: listOf([1, 2, 3]) }));
    expect(ctx.last).toEqual(next);
  });
});
