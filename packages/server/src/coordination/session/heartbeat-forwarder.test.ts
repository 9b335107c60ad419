import type { NodeStatus } from '@zkl/consensus';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { until } from '../../testing/peer-cluster.ts';
import { TOUCHES_MAX, type TouchResponse } from '../../peer/messages/touch-codec.ts';
import type { TouchReply } from '../../peer/session/session-heartbeat-exchange.ts';
import { ClusterView } from '../../replica/cluster-view.ts';
import type { SessionTouch } from '../../peer/messages/touch-codec.ts';
import { SessionToucher, touchBatchDelayMs } from './heartbeat-forwarder.ts';

type Status = Pick<NodeStatus, 'role' | 'serving' | 'epoch' | 'leader'>;

const FOLLOWING: Status = { role: 'following', serving: true, epoch: 1, leader: 2 };
const LOOKING: Status = { role: 'looking', serving: false, epoch: 1, leader: undefined };
const LEADING: Status = { role: 'leading', serving: true, epoch: 2, leader: 1 };

const touchers: SessionToucher[] = [];
afterEach(() => {
  for (const toucher of touchers.splice(0)) toucher.stop();
});

interface Sent {
  readonly to: number | 'local';
  readonly counters: number[];
  readonly reply: (reply: TouchReply) => void;
}

function setUp(status: Status): {
  toucher: SessionToucher;
  view: ClusterView;
  sent: Sent[];
  heard: string[];
  barriers: (() => void)[];
  touch: (counter: number, batchDelayMs?: number) => () => void;
} {
  const view = new ClusterView();
  view.update(status);
  const sent: Sent[] = [];
  const note = (to: number | 'local', touches: readonly SessionTouch[], reply: (reply: TouchReply) => void): void =>
    void sent.push({ to, counters: touches.map(({ session }) => session.counter), reply });
  const barriers: (() => void)[] = [];
  const toucher = new SessionToucher({
    view,
    readBarrier: (done) => void barriers.push(done),
    send: note,
    local: (touches, reply: (answer: TouchResponse) => void) =>
      note('local', touches, reply as (reply: TouchReply) => void),
  });
  touchers.push(toucher);
  const heard: string[] = [];
  const touch = (counter: number, batchDelayMs = 0): (() => void) =>
    toucher.touch({ session: { epoch: 1, counter }, attachment: 1 }, batchDelayMs, (outcome) =>
      heard.push(`${counter} ${outcome}`),
    );
  return { toucher, view, sent, heard, barriers, touch };
}

describe('the collector of touches', () => {
  it('shares one batch, and lets the next wait for the answer', async () => {
    const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
    onTestFinished(() => clock.mockRestore());
    const { sent, heard, touch } = setUp(FOLLOWING);
    for (let counter = 1; counter <= 3; counter += 1) touch(counter, 5);
    await until(() => sent.length === 1);
    expect(sent[0]).toMatchObject({ to: 2, counters: [1, 2, 3] });
    touch(4);
    await new Promise((resolve) => setTimeout(resolve, 10));
    expect(sent).toHaveLength(1);
    expect(heard).toEqual([]);
    sent[0]!.reply({ kind: 'noted', refused: [{ index: 1, why: 'moved' }] });
    expect(heard).toEqual(['1 alive', '2 moved', '3 alive']);
    await until(() => sent.length === 2);
    expect(sent[1]!.counters).toEqual([4]);
  });

  it('reports the end of a session only after a read barrier, which delays no other session', async () => {
    const { sent, heard, barriers, touch } = setUp(FOLLOWING);
    const [cancel] = [1, 2, 3].map((counter) => touch(counter));
    await until(() => sent.length === 1);
    sent[0]!.reply({ kind: 'noted', refused: [0, 1].map((index) => ({ index, why: 'expired' })) });
    await new Promise(setImmediate);
    cancel!();
    barriers[0]!();
    expect(heard).toEqual(['3 alive']);
    await new Promise(setImmediate);
    expect(heard).toEqual(['3 alive', '2 expired']);
  });

  it('sends another batch if the answer is late, and resends both to the next leader', async () => {
    const { view, sent, heard, touch } = setUp(FOLLOWING);
    for (const counter of [1, 2]) {
      touch(counter);
      await until(() => sent.length === counter);
    }
    view.update(LEADING);
    await until(() => sent.length === 3);
    expect(sent[2]).toMatchObject({ to: 'local', counters: [1, 2] });
    sent[0]!.reply({ kind: 'noted', refused: [] });
    expect(heard).toEqual([]);
  });

  it('resends only the heartbeats that the leader asks for again', async () => {
    const { sent, heard, touch } = setUp(FOLLOWING);
    for (const counter of [1, 2]) touch(counter);
    await until(() => sent.length === 1);
    sent[0]!.reply({ kind: 'noted', refused: [{ index: 0, why: 'retry' }] });
    expect(heard).toEqual(['2 alive']);
    await until(() => sent.length === 2);
    expect(sent[1]!.counters).toEqual([1]);
  });

  it('brings what did not fit into a batch with the next one, though nobody else comes', async () => {
    const { sent, heard, touch } = setUp(FOLLOWING);
    for (let counter = 1; counter <= TOUCHES_MAX + 2; counter += 1) touch(counter);
    await until(() => sent.length === 1);
    expect(sent[0]!.counters).toHaveLength(TOUCHES_MAX);
    sent[0]!.reply({ kind: 'noted', refused: [] });
    await until(() => sent.length === 2);
    expect(sent[1]!.counters).toEqual([TOUCHES_MAX + 1, TOUCHES_MAX + 2]);
    sent[1]!.reply({ kind: 'noted', refused: [] });
    expect(heard).toHaveLength(TOUCHES_MAX + 2);
  });

  it('says nothing on the word of a leader who leads no more, and asks the next', async () => {
    const { view, sent, heard, barriers, touch } = setUp(FOLLOWING);
    touch(1);
    await until(() => sent.length === 1);
    view.update(LOOKING);
    sent[0]!.reply({ kind: 'noted', refused: [] });
    expect(heard).toEqual([]);
    view.update(LEADING);
    await until(() => sent.length === 2);
    expect(sent[1]).toMatchObject({ to: 'local', counters: [1] });
    sent[1]!.reply({ kind: 'notLeader' });
    await until(() => sent.length === 3);
    sent[2]!.reply({ kind: 'noted', refused: [{ index: 0, why: 'expired' }] });
    barriers[0]!();
    await new Promise(setImmediate);
    expect(heard).toEqual(['1 expired']);
  });

  it('waits without a leader, and tries again when its batch was lost', async () => {
    const { view, sent, heard, touch } = setUp(LOOKING);
    touch(1);
    await new Promise((resolve) => setTimeout(resolve, 30));
    expect(sent).toEqual([]);
    view.update(FOLLOWING);
    await until(() => sent.length === 1);
    sent[0]!.reply({ kind: 'lost' });
    await until(() => sent.length === 2);
    sent[1]!.reply({ kind: 'noted', refused: [] });
    expect(heard).toEqual(['1 alive']);
  });

  it('forgets what was taken back', async () => {
    const { toucher, sent, heard, touch } = setUp(FOLLOWING);
    touch(1, 2)();
    touch(2, 2);
    await until(() => sent.length === 1);
    expect(sent[0]!.counters).toEqual([2]);
    sent[0]!.reply({ kind: 'noted', refused: [] });
    expect(heard).toEqual(['2 alive']);
    expect(toucher.size).toBe(0);
  });

  it('lets nobody wait long for company', () => {
    expect(touchBatchDelayMs(500)).toBe(10);
    expect(touchBatchDelayMs(120_000)).toBe(100);
  });
});

it('a reply confirms only its own batch', async () => {
  const { sent, heard, touch } = setUp(FOLLOWING);
  for (const counter of [1, 2]) {
    touch(counter);
    await until(() => sent.length === counter);
  }
  sent[0]!.reply({ kind: 'noted', refused: [] });
  expect(heard).toEqual(['1 alive']);
});
