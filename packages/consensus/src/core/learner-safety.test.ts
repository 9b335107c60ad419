import { describe, expect, it } from 'vitest';
import { createContext, takeSent, zxidOf } from '../testing/sample-core-context.ts';
import { CommittedLost } from './assert.ts';
import { Learner } from './learner.ts';
import type { FromLeader } from './messages.ts';

type Step<M = FromLeader> = M extends unknown ? Omit<M, 'attempt'> : never;

const last = zxidOf(4, 11);
const INFO: Step = { kind: 'leaderInfo', epoch: 5 };
const SYNC: Step = { kind: 'sync', mode: 'diff', zxid: last };
const NEW_LEADER: Step = { kind: 'newLeader', epoch: 5, zxid: last };
const UP_TO_DATE: Step = { kind: 'upToDate', committed: last };
const JOIN = [INFO, SYNC, NEW_LEADER, UP_TO_DATE];
const BLOCK = {
  epoch: 4,
  leader: 1,
  firstCounter: 12,
  count: 1,
  prevEpoch: 4,
  prevCounter: 11,
  committedEpoch: 4,
  committedCounter: 11,
  timeMs: 0,
  payload: new Uint8Array(1),
  record: undefined,
};

/** A learner that has received these messages from its leader, server 1. */
function after(steps: Step[], ctx = createContext()) {
  const learner = new Learner(ctx, 1);
  const receive = (step: Step, from = 1) => learner.onMessage(from, { ...step, attempt: learner.attempt });
  for (const step of steps) receive(step);
  return { ctx, learner, receive };
}

describe('a learner', () => {
  it.each([
    ['its promise', { acceptedEpoch: 6 }],
    ['its log, if it has lost its promise', { acceptedEpoch: 0, currentEpoch: 0, lastZxid: zxidOf(6, 1) }],
  ])('leaves a leader whose epoch is older than %s', (_name, recovery) => {
    const { ctx } = after([INFO], createContext(recovery));
    expect(ctx.transition).toMatchObject({ to: 'looking' });
    expect(ctx.outbox.takePersist()).toBeUndefined();
  });

  it('promises nothing to another server than its leader', () => {
    const { ctx, receive } = after([]);
    receive(INFO, 3);
    expect(ctx.acceptedEpoch).toBe(4);
  });

  it.each([
    ['before it knows the epoch', []],
    ['after its log was matched', [INFO, SYNC]],
  ])('accepts no truncation and no snapshot %s', (_name, steps) => {
    const { ctx, learner } = after([...steps, { kind: 'sync', mode: 'trunc', zxid: zxidOf(4, 8) }]);
    expect(ctx.last).toEqual(last);
    expect(learner.awaitsSnapshot).toBe(false);
    learner.onSnapshotInstalled(learner.attempt);
    expect(ctx.transition).toMatchObject({ to: 'looking' });
  });

  it('appends no block before its log was matched', () => {
    const append: Step = { kind: 'append', blocks: [BLOCK], committed: last };
    expect(after([INFO, append]).ctx.last).toEqual(last);
    expect(after([INFO, SYNC, append]).ctx.last).toEqual(zxidOf(4, 12));
  });

  it.each([{ firstCounter: 13 }, { epoch: 5 }])('leaves a leader that sends a block with %j', (change) => {
    const { ctx } = after([INFO, SYNC, { kind: 'append', blocks: [{ ...BLOCK, ...change }], committed: last }]);
    expect(ctx).toMatchObject({ last, transition: { to: 'looking' } });
  });

  // A correct leader asks for this if its quorum has lost data, and would ask again at once.
  it.each([12, 15])('stops if its leader truncates at entry %i, where no block ends', (counter) => {
    const ctx = createContext();
    ctx.append({ ...BLOCK, count: 3 });
    const truncate: Step = { kind: 'sync', mode: 'trunc', zxid: zxidOf(4, counter) };
    expect(() => after([INFO, truncate], ctx)).toThrow('no block ends there');
  });

  it('adopts no epoch while a stalled disk delays its promise', () => {
    const ctx = createContext();
    ctx.append(BLOCK);
    ctx.disk.onWrite(ctx.outbox.takePersist()!);
    ctx.now += ctx.ticks.election;
    after([INFO, { ...SYNC, zxid: ctx.last }, NEW_LEADER], ctx);
    expect([ctx.acceptedEpoch, ctx.currentEpoch]).toEqual([4, 4]);
  });

  it('starts again if the snapshot of an earlier attempt has replaced its log', () => {
    const { ctx, learner } = after([INFO]);
    learner.onSnapshotInstalled(learner.attempt - 1);
    expect(ctx.transition).toMatchObject({ to: 'looking' });
  });

  it('never truncates committed blocks: a voter fails, and a recovering member leaves', () => {
    const steps: Step[] = [INFO, { kind: 'sync', mode: 'trunc', zxid: zxidOf(4, 4) }];
    expect(() => after(steps)).toThrow(CommittedLost);
    const { ctx } = after(steps, createContext({ damaged: true }));
    expect(ctx).toMatchObject({ last, transition: { to: 'looking' } });
  });

  it.each([10, 12])('leaves if the leader believes that its log of 11 entries has %i', (counter) => {
    const { ctx } = after([INFO, { ...SYNC, zxid: zxidOf(4, counter) }]);
    expect(ctx).toMatchObject({ last, transition: { to: 'looking' } });
  });

  it.each<[string, Step[]]>([
    ['before its log is matched', [INFO, NEW_LEADER]],
    ['other than the promised one', [INFO, SYNC, { ...NEW_LEADER, epoch: 6 }]],
    ['whose history it lacks', [INFO, SYNC, { ...NEW_LEADER, zxid: zxidOf(4, 12) }]],
  ])('adopts no epoch %s', (_name, steps) => {
    expect(after(steps).ctx.currentEpoch).toBe(4);
  });

  it('that is recovering does not take a repeated NEWLEADER for its admission', () => {
    expect(after([...JOIN, NEW_LEADER], createContext({ damaged: true })).ctx.currentEpoch).toBe(4);
  });

  it('does not serve before it has adopted the epoch', () => {
    expect(after([INFO, SYNC, UP_TO_DATE]).learner.serving).toBe(false);
  });

  it('that rejoins its epoch neither serves nor commits before its log is matched', () => {
    const rejoining = createContext({ acceptedEpoch: 5, currentEpoch: 5 });
    const { ctx, learner } = after([INFO, UP_TO_DATE, { kind: 'commit', committed: last }], rejoining);
    learner.onRead(1);
    learner.flush();
    expect(takeSent(ctx, 'readRequest')).toEqual([]);
    expect(learner.serving).toBe(false);
    expect(ctx.committed).toEqual(zxidOf(4, 5));
  });

  it.each([
    ['is not serving', [INFO, SYNC], false],
    ['is recovering', JOIN, true],
  ])('declines the leadership if it %s', (_name, steps, damaged) => {
    const { ctx } = after([...steps, { kind: 'leaving', successor: 2 }], createContext({ damaged }));
    expect(ctx.transition).toBeUndefined();
  });

  it('serves a read only with the reply to its own request', () => {
    const { ctx, learner, receive } = after(JOIN);
    for (const ticket of [10, 20, 30]) {
      learner.onRead(ticket);
      learner.flush();
    }
    learner.onTick();
    receive({ kind: 'readReply', request: 2, zxid: last });
    expect(ctx.outbox.reads).toEqual([{ ticket: 20, zxid: last }]);
  });

  it("does not take another server's bytes for contact with its leader", () => {
    const { ctx, learner } = after(JOIN);
    ctx.now += ctx.ticks.election;
    learner.onReceiving(3);
    learner.onSnapshotProgress(3, learner.attempt);
    learner.onSnapshotProgress(1, learner.attempt - 1);
    learner.onTick();
    expect(ctx.transition).toMatchObject({ to: 'looking', silent: 1 });
  });
});
