import { describe, expect, it } from 'vitest';
import { createContext, takeSent, zxidOf } from '../testing/sample-core-context.ts';
import { Leader } from './leader/leader.ts';
import { Learner } from './learner.ts';
import { LINK_BYTES_MIN } from './link-window.ts';
import type { Ping } from './messages.ts';

const epoch = 5;
const last = zxidOf(4, 11);

describe('an out-of-band pong', () => {
  const attempt = 7;

  /** A serving leader with a large block in transit to server 1, and a read behind it. */
  function congested() {
    const ctx = createContext({}, { inflightBytes: 1 << 24, windowBytes: 1 << 24 });
    const leader = new Leader(ctx);
    const store = (): void => {
      const { batch } = ctx.outbox.takePersist()!;
      ctx.persisted(batch);
      leader.onPersisted(batch);
      leader.flush();
    };
    const standing = 'voter';
    leader.onMessage(1, { kind: 'followerInfo', attempt, acceptedEpoch: 4, standing });
    store();
    leader.onMessage(1, { kind: 'ackEpoch', attempt, epoch, counts: true, standing, currentEpoch: 4, lastZxid: last });
    store();
    leader.onMessage(1, { kind: 'ackNewLeader', attempt, epoch, zxid: last });
    leader.onPropose({ kind: 'propose', ticket: 1, count: 1, payload: new Uint8Array(LINK_BYTES_MIN), timeMs: 0 });
    store();
    leader.onRead(-1);
    leader.flush();
    const { barrier } = takeSent(ctx, 'ping').at(-1) as Ping;
    const pong = (changes = {}): void => {
      leader.onMessage(1, { kind: 'pong', attempt, barrier, isOutOfBand: true, ...changes });
      leader.flush();
    };
    return { ctx, leader, barrier, pong };
  }

  it('confirms a read, but only for its ping and in the current attempt', () => {
    const { ctx, barrier, pong } = congested();
    for (const wrong of [{ barrier: barrier - 1 }, { barrier: barrier + 1 }, { attempt: attempt - 1 }]) pong(wrong);
    expect(ctx.outbox.reads).toEqual([]);
    pong();
    expect(ctx.outbox.reads).toEqual([{ ticket: -1, zxid: last }]);
  });

  it.each([
    [true, false],
    [undefined, true],
  ])('is no receipt for the blocks in transit (isOutOfBand: %s)', (isOutOfBand, isFree) => {
    const { ctx, leader, pong } = congested();
    pong({ isOutOfBand });
    ctx.now += ctx.ticks.heartbeat;
    leader.onTick();
    expect(leader.learners.get(1)!.link.freeBytes > 0).toBe(isFree);
  });

  it('does not keep a leader from stepping down if nothing else arrives', () => {
    const { ctx, leader, pong } = congested();
    while (ctx.transition === undefined && ctx.now++ < 1_000) {
      pong();
      leader.onTick();
    }
    expect(ctx.now).toBe(ctx.ticks.election);
  });
});

describe('an out-of-band ping', () => {
  function following() {
    const ctx = createContext();
    const learner = new Learner(ctx, 1);
    const { attempt } = learner;
    const join = (): void => {
      learner.onMessage(1, { kind: 'leaderInfo', attempt, epoch });
      learner.onMessage(1, { kind: 'sync', attempt, mode: 'diff', zxid: last });
      learner.onMessage(1, { kind: 'newLeader', attempt, epoch, zxid: last });
      learner.onMessage(1, { kind: 'upToDate', attempt, committed: last });
    };
    const ping = (from = 1, changes = {}) => {
      learner.onMessage(from, { kind: 'ping', attempt, barrier: 3, committed: last, isOutOfBand: true, ...changes });
      return takeSent(ctx, 'pong');
    };
    return { ctx, learner, attempt, join, ping };
  }

  it('is answered only by a learner that serves under its sender, in that attempt', () => {
    const { attempt, join, ping } = following();
    expect(ping()).toEqual([]);
    join();
    expect([ping(3), ping(1, { attempt: attempt - 1 })]).toEqual([[], []]);
    expect(ping()).toEqual([{ kind: 'pong', attempt, barrier: 3, isOutOfBand: true }]);
  });

  it('does not keep a learner with a leader whose other messages have stopped', () => {
    const { ctx, learner, join, ping } = following();
    join();
    while (ctx.transition === undefined && ctx.now++ < 1_000) {
      ping();
      learner.onTick();
    }
    expect(ctx.now).toBe(ctx.ticks.election);
  });
});
