import { describe, expect, it } from 'vitest';
import { CoreContext } from '../core-context.ts';
import { Leader } from './leader.ts';
import { ZXID_ZERO, type Zxid } from '../zxid.ts';

function createContext(): CoreContext {
  const ticks = { heartbeat: 1, election: 8, sync: 32, settle: 2, resendMin: 1, resendMax: 8 };
  const bytes = { windowBytes: 1_000, recentBytes: 1_000, inflightBytes: 1_000, appendBytes: 1_000 };
  return new CoreContext(
    { id: 2, voters: [1, 2, 3], ticks, ...bytes, random: () => 0, emptyFolderVotes: 'auto' },
    { acceptedEpoch: 4, currentEpoch: 4, lastZxid: { epoch: 4, counter: 11 }, committed: ZXID_ZERO, damaged: false },
  );
}

it.each([
  ['within its log', 5],
  ['beyond its log', 14],
])('a leader ignores an ack %s that was sent before it restarted', (_name, counter) => {
  const leader = new Leader(createContext());
  leader.onMessage(1, { kind: 'followerInfo', attempt: 7, acceptedEpoch: 4, standing: 'voter' });
  leader.onMessage(1, { kind: 'ack', attempt: 7, zxid: { epoch: 4, counter } });
  expect(leader.learners.get(1)?.durable).toEqual(ZXID_ZERO);
});

it.each([8, 100])('a log read of %i ticks does not shorten the timeout of the snapshot after it', (readTicks) => {
  const ctx = createContext();
  const leader = new Leader(ctx);
  const [attempt, epoch, standing] = [7, 5, 'voter'] as const;
  function join(id: number, lastZxid: Zxid): void {
    leader.onMessage(id, { kind: 'followerInfo', attempt, acceptedEpoch: 4, standing });
    leader.onMessage(id, { kind: 'ackEpoch', attempt, epoch, counts: true, currentEpoch: 4, lastZxid, standing });
  }
  function run(ticks: number): void {
    for (let tick = 0; tick < ticks; tick++) {
      ctx.now++;
      leader.onMessage(3, { kind: 'pong', attempt, barrier: 0 });
      leader.onTick();
    }
  }
  join(3, ctx.last);
  leader.onPersisted(ctx.outbox.batch);
  leader.flush();
  leader.onMessage(3, { kind: 'ackNewLeader', attempt, epoch, zxid: ctx.last });
  expect(leader.serving).toBe(true);

  join(1, { epoch: 4, counter: 1 });
  run(readTicks);
  leader.onHistory(1, attempt, { kind: 'gone' });
  run(ctx.ticks.sync - 1);
  expect(leader.learners.get(1)?.stage).toBe('snapshot');
  run(1);
  expect(leader.learners.has(1)).toBe(false);
});

describe('a pong of a learner that has not stored the epoch', () => {
  const attempt = 7;

  /** Starts a leadership with server 3, and returns the number of the ping that confirms a read. */
  function leadAndRead(ctx: CoreContext): { leader: Leader; ping: number } {
    const leader = new Leader(ctx);
    leader.onMessage(3, { kind: 'followerInfo', attempt, acceptedEpoch: 4, standing: 'voter' });
    const { epoch } = leader;
    leader.onMessage(3, {
      kind: 'ackEpoch',
      attempt,
      epoch,
      counts: true,
      currentEpoch: 4,
      lastZxid: ctx.last,
      standing: 'voter',
    });
    leader.onPersisted(ctx.outbox.batch);
    leader.flush();
    leader.onMessage(3, { kind: 'ackNewLeader', attempt, epoch, zxid: ctx.last });
    leader.onRead(1);
    leader.flush();
    const [ping] = ctx.outbox.takeSend().flatMap(({ message }) => (message.kind === 'ping' ? [message.barrier] : []));
    return { leader, ping: ping! };
  }

  it.each([
    ['confirms a read', 'voter', 'current', 1],
    ['confirms none if the learner is damaged', 'damaged', 'current', 0],
    ['confirms none if the learner has lost its disk', 'fresh', 'current', 0],
    ['confirms none if it answers an earlier leadership', 'voter', 'earlier', 0],
    ['confirms none if it answers an earlier process', 'voter', 'unknown', 0],
  ] as const)('%s', (_title, standing, answered, reads) => {
    const ctx = createContext();
    const earlier = leadAndRead(ctx).ping;
    const { leader, ping: current } = leadAndRead(ctx);
    leader.onMessage(1, { kind: 'followerInfo', attempt, acceptedEpoch: 0, standing });
    leader.onMessage(1, { kind: 'pong', attempt, barrier: { earlier, current, unknown: current + 1 }[answered] });
    leader.flush();
    expect(ctx.outbox.reads).toHaveLength(reads);
  });
});

it.each([
  ['counts a follower that disconnects before its promise as a lost quorum (seed 82009687)', true, 1],
  ['does not count a slow promise as a lost quorum', false, 0],
])('a leader %s', (_title, disconnects, lostQuorums) => {
  const ctx = createContext();
  const leader = new Leader(ctx);
  leader.onMessage(1, { kind: 'followerInfo', attempt: 7, acceptedEpoch: 4, standing: 'voter' });
  leader.onPersisted(ctx.outbox.batch);
  if (disconnects) leader.onPeerLost(1);
  while (ctx.transition === undefined && ctx.now++ < 1_000) leader.onTick();
  expect(ctx.transition).toMatchObject({ why: 'no quorum followed in time' });
  expect(ctx.lostQuorums).toBe(lostQuorums);
});

it('a leader refuses the attempt that a delayed FollowerInfo replaces (seed 82206166)', () => {
  const ctx = createContext();
  const leader = new Leader(ctx);
  for (const attempt of [7, 7, 6]) {
    leader.onMessage(1, { kind: 'followerInfo', attempt, acceptedEpoch: 4, standing: 'voter' });
  }
  expect(ctx.outbox.takeSend()).toEqual([{ to: 1, message: { kind: 'refuse', attempt: 7 } }]);
});
