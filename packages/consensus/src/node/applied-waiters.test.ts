import { describe, expect, it } from 'vitest';
import { AppliedWaiters } from './applied-waiters.ts';

const at = (counter: number) => ({ epoch: 1, counter });

describe('AppliedWaiters', () => {
  it('calls waiters in zxid order once applied, and in insertion order for equal zxids', () => {
    const waiters = new AppliedWaiters();
    const called: string[] = [];
    for (const [zxid, name] of [
      [3, 'c'],
      [1, 'a'],
      [2, 'b1'],
      [2, 'b2'],
    ] as const) {
      waiters.add(at(zxid), () => called.push(name));
    }
    waiters.onApplied(at(2));
    expect(called).toEqual(['a', 'b1', 'b2']);
    waiters.onApplied({ epoch: 2, counter: 1 });
    expect(called).toEqual(['a', 'b1', 'b2', 'c']);
    expect(waiters.size).toBe(0);
  });

  it('does not call a cancelled waiter, even if an earlier callback cancelled it', () => {
    const waiters = new AppliedWaiters();
    const called: string[] = [];
    let cancelSecond = (): void => undefined;
    waiters.add(at(1), () => {
      called.push('first');
      cancelSecond();
    });
    cancelSecond = waiters.add(at(1), () => called.push('second'));
    waiters.add(at(5), () => called.push('later'))();
    waiters.onApplied(at(9));
    expect(called).toEqual(['first']);
  });
});

it('a cancellation removes its own waiter at once, and never another', () => {
  const waiters = new AppliedWaiters();
  const cancels: (() => void)[] = [1, 2, 2, 3].map((counter) => waiters.add(at(counter), () => cancels[2]!()));
  cancels[0]!();
  expect(waiters.size).toBe(3);
  waiters.onApplied(at(2));
  expect(waiters.size).toBe(1);
});
