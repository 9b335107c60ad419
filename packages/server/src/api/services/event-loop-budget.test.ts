import { describe, expect, it } from 'vitest';
import { EventLoopBudget } from './event-loop-budget.ts';

describe('the share of a turn', () => {
  it('is taken at once while there is some, and then by one after the other, in order', async () => {
    const share = new EventLoopBudget(100);
    const done: string[] = [];
    const work = async (name: string, bytes: number): Promise<void> => {
      await share.take(bytes);
      done.push(name);
    };
    // The second begins while there is something left; it may take more than that.
    const all = ['a', 'b', 'c', 'd', 'e'].map((name) => work(name, 60));
    await Promise.resolve();
    await Promise.resolve();
    expect(done).toEqual(['a', 'b']);
    await new Promise((resolve) => setImmediate(resolve));
    expect(done).toEqual(['a', 'b', 'c', 'd']);
    await Promise.all(all);
    expect(done).toEqual(['a', 'b', 'c', 'd', 'e']);
  });

  it('is enough for one piece that is larger than all of it', async () => {
    const share = new EventLoopBudget(10);
    let done = 0;
    for (let i = 0; i < 3; i += 1) void Promise.resolve(share.take(1_000)).then(() => (done += 1));
    const seen: number[] = [];
    for (let turn = 0; turn < 3; turn += 1) {
      await new Promise((resolve) => setImmediate(resolve));
      seen.push(done);
    }
    expect(seen).toEqual([2, 3, 3]);
  });
});
