import { describe, expect, it } from 'vitest';
import type { Block } from './block.ts';
import { Outbox } from './outbox.ts';

function block(counter: number): Block {
  return {
    epoch: 1,
    leader: 1,
    firstCounter: counter,
    count: 1,
    prevEpoch: counter === 1 ? 0 : 1,
    prevCounter: counter - 1,
    committedEpoch: 0,
    committedCounter: 0,
    timeMs: 0,
    payload: new Uint8Array(0),
    record: undefined,
  };
}

describe('Outbox', () => {
  it('an empty outbox returns no messages and no disk write', () => {
    const outbox = new Outbox();
    expect(outbox.takePersist()).toBeUndefined();
    expect(outbox.takeSend()).toEqual([]);
    expect(outbox.takeReady(undefined, undefined, false)).toEqual({
      send: [],
      retired: false,
      assigned: [],
      refused: [],
      changes: [],
      transfers: [],
      reads: [],
      readHistory: [],
      sendSnapshot: [],
    });
  });

  it('holds an ack back until the persist batch with its blocks is durable', () => {
    const outbox = new Outbox();
    outbox.append(block(1));
    outbox.release(2, { kind: 'ack', attempt: 1, zxid: { epoch: 1, counter: 1 } });
    expect(outbox.takeSend()).toEqual([]);
    const batch = outbox.takePersist();
    expect(batch?.blocks.length).toBe(1);
    expect(batch?.release.map(({ to }) => to)).toEqual([2]);
    expect(outbox.takePersist()).toBeUndefined();
  });

  it('puts a lone ack into a new persist batch, so that it waits for the earlier batches', () => {
    const outbox = new Outbox();
    outbox.append(block(1));
    const first = outbox.takePersist()!;
    outbox.release(2, { kind: 'ack', attempt: 1, zxid: { epoch: 1, counter: 1 } });
    expect(outbox.takePersist()!.batch).toBe(first.batch + 1);
  });

  it('does not persist blocks that are truncated before the batch is taken', () => {
    const outbox = new Outbox();
    for (const counter of [1, 2, 3]) outbox.append(block(counter));
    outbox.truncateTo({ epoch: 1, counter: 2 });
    const batch = outbox.takePersist()!;
    expect(batch.blocks.map((each) => each.firstCounter)).toEqual([1, 2]);
    expect(batch.truncateTo).toBeUndefined();
  });

  it('truncates the log on disk when the zxid is before all pending blocks', () => {
    const outbox = new Outbox();
    outbox.append(block(5));
    outbox.truncateTo({ epoch: 1, counter: 3 });
    outbox.append(block(4));
    const batch = outbox.takePersist()!;
    expect(batch.truncateTo).toEqual({ epoch: 1, counter: 3 });
    expect(batch.blocks.map((each) => each.firstCounter)).toEqual([4]);
  });

  it('persists only the last hard state of a batch, and returns the batch number', () => {
    const outbox = new Outbox();
    const first = outbox.hardState({ acceptedEpoch: 1, currentEpoch: 0 }, false);
    const second = outbox.hardState({ acceptedEpoch: 1, currentEpoch: 1 }, true);
    expect(second).toBe(first);
    expect(outbox.takePersist()).toMatchObject({
      batch: first,
      hardState: { acceptedEpoch: 1, currentEpoch: 1 },
      repaired: true,
    });
  });

  it('returns each rejection once, and does not modify a list that it has returned', () => {
    const outbox = new Outbox();
    outbox.refuse(1, 'noQuorum');
    const { refused } = outbox.takeReady(undefined, undefined, false);
    outbox.refuse(2, 'leaving');
    expect(refused).toEqual([{ ticket: 1, reason: 'noQuorum' }]);
    expect(outbox.takeReady(undefined, undefined, false).refused).toEqual([{ ticket: 2, reason: 'leaving' }]);
  });
});
