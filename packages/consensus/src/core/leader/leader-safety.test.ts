import { describe, expect, it } from 'vitest';
import { createContext, takeSent, zxidOf } from '../../testing/sample-core-context.ts';
import { Leader } from './leader.ts';
import type { AckEpoch, Standing } from '../messages.ts';
import { transferTicksMaxOf } from '../tick-timeouts.ts';
import { COUNTER_MAX } from '../zxid.ts';

const [attempt, epoch] = [7, 5];
const last = zxidOf(4, 11);

/** A leader that has chosen epoch 5, because server 1 has asked to follow. */
function elected(ctx = createContext()) {
  const leader = new Leader(ctx);
  const ask = (id: number, standing: Standing = 'voter', acceptedEpoch = 4) =>
    leader.onMessage(id, { kind: 'followerInfo', attempt, acceptedEpoch, standing });
  const promise = (id: number, changes: Partial<AckEpoch> = {}) => {
    const history = { currentEpoch: 4, lastZxid: last };
    leader.onMessage(id, { kind: 'ackEpoch', attempt, epoch, counts: true, standing: 'voter', ...history, ...changes });
  };
  const store = () => {
    const { batch } = ctx.outbox.takePersist()!;
    ctx.persisted(batch);
    leader.onPersisted(batch);
    leader.flush();
  };
  const adopt = (id: number, adopted = epoch) =>
    leader.onMessage(id, { kind: 'ackNewLeader', attempt, epoch: adopted, zxid: last });
  const propose = (count = 1) =>
    leader.onPropose({ kind: 'propose', ticket: 1, count, payload: new Uint8Array(1), timeMs: 0 });
  ask(1);
  return { ctx, leader, ask, promise, store, adopt, propose };
}

function synchronizing(ctx = createContext()) {
  const scene = elected(ctx);
  scene.store();
  scene.promise(1);
  scene.store();
  return scene;
}

function serving(ctx = createContext()) {
  const scene = synchronizing(ctx);
  scene.adopt(1);
  expect(scene.leader.serving).toBe(true);
  return scene;
}

describe('in discovery, a leader', () => {
  it('adopts its epoch only after its own promise is durable', () => {
    const { ctx, leader, promise, store } = elected();
    promise(1);
    leader.onPersisted(ctx.outbox.batch - 1);
    expect(ctx.currentEpoch).toBe(4);
    expect(takeSent(ctx, 'leaderInfo')).toEqual([]);
    store();
    expect(ctx.currentEpoch).toBe(epoch);
  });

  it.each([{ lastZxid: zxidOf(4, 12) }, { currentEpoch: 5 }])('steps down for the better history %j', (history) => {
    const { ctx, promise, store } = elected();
    store();
    promise(1, history);
    expect(ctx.transition).toMatchObject({ to: 'looking' });
    expect(ctx.currentEpoch).toBe(4);
  });

  it('ignores a promise of another epoch', () => {
    const { ctx, promise, store } = elected();
    store();
    promise(1, { epoch: 3 });
    expect(ctx.currentEpoch).toBe(4);
  });

  it.each(['damaged', 'fresh'] as const)('does not count the promise of a %s server', (standing) => {
    const { ctx, ask, promise, store } = elected();
    store();
    ask(3, standing, 0);
    promise(3, { standing });
    expect(ctx.currentEpoch).toBe(4);
  });

  it('of a new cluster counts no empty server that came late, or that made no promise', () => {
    const empty = { currentEpoch: 0, lastZxid: zxidOf(0, 0) };
    const ctx = createContext({ acceptedEpoch: 0, ...empty });
    const leader = new Leader(ctx);
    for (const id of [1, 3]) {
      leader.onMessage(id, { kind: 'followerInfo', attempt, acceptedEpoch: 0, standing: 'fresh' });
      leader.onPersisted(ctx.outbox.batch);
      leader.onMessage(id, { kind: 'ackEpoch', attempt, epoch: 1, counts: id === 3, standing: 'fresh', ...empty });
      expect(leader.learners.get(id)?.recovering).toBe(true);
    }
    expect(ctx.currentEpoch).toBe(0);
  });

  it('remembers only the promises that were made', () => {
    const { ctx, ask, promise } = elected();
    ask(3);
    promise(1);
    promise(3, { counts: false });
    expect([ctx.memory.of(1)?.epoch, ctx.memory.of(3)]).toEqual([epoch, undefined]);
  });
});

describe('in synchronization, a leader', () => {
  it('ignores an ack of NEWLEADER for another epoch, or before it has sent one', () => {
    const { leader, ask, adopt } = synchronizing();
    adopt(1, 3);
    ask(3);
    adopt(3);
    expect(leader.serving).toBe(false);
  });

  it.each([10, 12])('drops a learner that acknowledges %i entries of a history of 11', (counter) => {
    const { leader } = synchronizing();
    leader.onMessage(1, { kind: 'ackNewLeader', attempt, epoch, zxid: zxidOf(4, counter) });
    expect([leader.serving, leader.learners.has(1)]).toEqual([false, false]);
  });

  it('accepts no read and no transfer', () => {
    const { ctx, leader, adopt } = synchronizing();
    leader.onRead(1);
    leader.onMessage(1, { kind: 'readRequest', attempt, request: 1 });
    leader.onTransferLeadership(2, ctx.id);
    expect(ctx.outbox.transfers).toEqual([{ ticket: 2, outcome: { kind: 'refused', reason: 'noQuorum' } }]);
    adopt(1);
    leader.flush();
    expect(takeSent(ctx, 'ping')).toEqual([]);
  });
});

describe('a serving leader', () => {
  it('commits and remembers only what was acknowledged in the current attempt', () => {
    const { ctx, leader, propose, store } = serving();
    propose();
    store();
    leader.onMessage(1, { kind: 'ack', attempt: attempt - 1, zxid: ctx.last });
    leader.flush();
    expect(ctx.committed).toEqual(last);
    leader.onMessage(1, { kind: 'ack', attempt, zxid: ctx.last });
    leader.flush();
    expect(ctx.committed).toEqual(ctx.last);
    expect(ctx.memory.of(1)).toEqual({ epoch, durable: ctx.last });
  });

  it.each(['ack', 'ackNewLeader'] as const)('drops a learner whose %s has a zxid that it never sent', (kind) => {
    const { ctx, leader } = serving();
    leader.onMessage(1, { kind, attempt, epoch, zxid: zxidOf(epoch, 1) });
    expect(leader.learners.has(1)).toBe(false);
    expect(takeSent(ctx, 'refuse')).toHaveLength(1);
  });

  it('steps down before its counter overflows', () => {
    const { ctx, propose } = serving();
    propose(COUNTER_MAX);
    expect(ctx.transition).toBeUndefined();
    propose();
    expect(ctx.transition).toMatchObject({ to: 'looking' });
    expect(ctx.last).toEqual(zxidOf(epoch, COUNTER_MAX));
  });

  it('proposes no empty block beyond the last counter', () => {
    const { ctx, leader, propose, ask, promise, adopt } = serving();
    propose(COUNTER_MAX);
    ask(3, 'damaged');
    promise(3, { counts: false });
    leader.flush();
    adopt(3);
    leader.flush();
    expect(ctx.last).toEqual(zxidOf(epoch, COUNTER_MAX));
  });

  it('steps down for a learner that has promised a later epoch', () => {
    const { ctx, ask } = serving();
    ask(3, 'voter', epoch + 1);
    expect(ctx.transition).toMatchObject({ to: 'looking' });
  });

  it('does not synchronize a learner again after a repeated promise', () => {
    const { ctx, leader, promise } = serving();
    ctx.outbox.takeSend();
    promise(1);
    leader.flush();
    expect(ctx.outbox.takeSend()).toEqual([]);
  });

  it('uses a log read or a snapshot only in the attempt and the stage that wait for it', () => {
    const { leader, ask, promise } = serving();
    const stage = () => leader.learners.get(3)?.stage;
    ask(3);
    leader.onHistory(3, attempt, { kind: 'gone' });
    expect(stage()).toBe('info');
    promise(3, { lastZxid: zxidOf(4, 1) });
    leader.onHistory(3, attempt - 1, { kind: 'gone' });
    leader.onSnapshotSent(3, attempt, last);
    expect(stage()).toBe('history');
    leader.onHistory(3, attempt, { kind: 'gone' });
    leader.onSnapshotSent(3, attempt, undefined);
    expect(stage()).toBeUndefined();
  });

  it('admits a recovering member once, and only if `mayAdmit` agrees', () => {
    let mayAdmit = false;
    const { ctx, leader, ask, promise, adopt, store } = serving(createContext({}, { mayAdmit: () => mayAdmit }));
    const admissions = () => {
      ctx.outbox.takeSend();
      leader.flush();
      return takeSent(ctx, 'newLeader').length;
    };
    ask(3, 'damaged');
    promise(3, { counts: false });
    leader.flush();
    adopt(3);
    leader.flush();
    store();
    leader.onMessage(1, { kind: 'ack', attempt, zxid: ctx.last });
    expect(admissions()).toBe(0);
    expect(ctx.memory.of(3)).toBeUndefined();
    mayAdmit = true;
    expect([admissions(), admissions()]).toEqual([1, 0]);
  });

  it('counts arriving bytes as contact, but only for as long as a message may take', () => {
    const { ctx, leader } = serving();
    while (ctx.transition === undefined && ctx.now++ < 1_000) {
      leader.onReceiving(1);
      leader.onTick();
    }
    expect(ctx.now).toBe(transferTicksMaxOf(ctx.ticks) - 1 + ctx.ticks.election);
  });
});
