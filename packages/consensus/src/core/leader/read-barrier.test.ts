import { beforeEach, describe, expect, it } from 'vitest';
import { ReadBarriers } from './read-barrier.ts';

const zxid = (counter: number) => ({ epoch: 1, counter });

let pings = 0;
const ping = (): number => ++pings;
beforeEach(() => void (pings = 0));

describe('ReadBarriers', () => {
  it('shares one barrier among all waiting reads, at the commit point when it opens', () => {
    const barriers = new ReadBarriers();
    barriers.addLocal(1);
    barriers.addLocal(2);
    barriers.addRemote({ from: 3, attempt: 7, request: 1 });
    expect(barriers.openNext(zxid(4), ping)).toBe(true);
    expect(barriers.openNext(zxid(5), ping)).toBe(false);
    const passed = barriers.passed(() => true);
    expect(passed).toEqual([
      { number: 1, zxid: zxid(4), tickets: [1, 2], remote: [{ from: 3, attempt: 7, request: 1 }] },
    ]);
    expect(barriers.passed(() => true)).toEqual([]);
  });

  it('does not serve a read from a barrier that was opened before the read arrived', () => {
    const barriers = new ReadBarriers();
    barriers.addLocal(1);
    barriers.openNext(zxid(1), ping);
    barriers.addLocal(2);
    expect(barriers.passed(() => true).flatMap(({ tickets }) => tickets)).toEqual([1]);
    barriers.openNext(zxid(2), ping);
    expect(barriers.passed((barrier) => barrier <= 1)).toEqual([]);
    expect(barriers.passed(() => true).map((barrier) => barrier.zxid)).toEqual([zxid(2)]);
  });

  it('limits the number of open barriers, and batches later reads into the next one', () => {
    const barriers = new ReadBarriers();
    let opened = 0;
    for (let ticket = 1; ticket <= 20; ticket++) {
      barriers.addLocal(ticket);
      if (barriers.openNext(zxid(1), ping)) opened++;
    }
    expect(opened).toBe(4);
    expect(barriers.pending).toBe(true);
    expect(barriers.passed(() => true).length).toBe(4);
    expect(barriers.openNext(zxid(1), ping)).toBe(true);
    expect(barriers.passed(() => true)[0]!.tickets.length).toBe(16);
  });

  it('returns all waiting local reads when the leader steps down', () => {
    const barriers = new ReadBarriers();
    barriers.addLocal(1);
    barriers.openNext(zxid(1), ping);
    barriers.addLocal(2);
    expect(barriers.end()).toEqual([1, 2]);
    expect(barriers.end()).toEqual([]);
    expect(barriers.pending).toBe(false);
  });
});
