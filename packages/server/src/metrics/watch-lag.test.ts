import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Owner } from '../coordination/client-limits/per-owner-accounting.ts';
import type { Watcher } from '../coordination/watch/watcher.ts';
import { WatchLag } from './watch-lag.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance', 'Date'] }));
afterEach(() => void vi.useRealTimers());

function start() {
  const ownerOf = (name: string, watches: number, zookeeperWatches: number) =>
    ({ name, held: { watches }, zookeeperWatches }) as Owner;
  const waiting = { oldestWaitMs: 0, zookeeperMs: 0, watchers: [] as Partial<Watcher>[] };
  const startMs = Date.now();
  const lag = new WatchLag({
    delivery: waiting,
    hub: { behind: 1, watchers: () => waiting.watchers as Watcher[] },
    // The change at position n is from the nth second.
    history: { first: 2, read: (position, view) => !!Object.defineProperty(view, 'timeMs', at(position)) },
    owners: { values: () => [ownerOf('caller a', 5, 0), ownerOf('caller b', 3, 3), ownerOf('caller c', 0, 4)] },
    zookeeperAgeMs: () => waiting.zookeeperMs,
  });
  const at = (position: number) => ({ value: startMs + 1_000 * position, configurable: true });
  /** Applies a write each second, with these waits in the delivery queue. */
  const write = (...waitsMs: number[]): void => {
    for (const waitMs of waitsMs) {
      vi.advanceTimersByTime(1_000);
      waiting.oldestWaitMs = waitMs;
      lag.onApplied();
    }
  };
  return { lag, waiting, write };
}

it('reports a lag that has lasted for 10 s, with the owner of the most watches', () => {
  const { lag, write } = start();
  write(...Array<number>(8).fill(2_000));
  expect(lag.lasting).toBeUndefined();
  write(2_000);
  expect(lag.lasting).toEqual({ ageMs: 2_000, lastedMs: 10_000, owner: 'caller b', ownerWatches: 6 });
  write(900, 900, 900);
  expect(lag.lasting).toBeUndefined();
});

it('reports the lag of a paced writer, although the queue drains between its writes', () => {
  const { lag, write } = start();
  for (let pass = 0; pass < 3; pass++) write(0, 1_000, 2_000, 3_000, 4_000);
  write(0);
  expect(lag.lasting).toMatchObject({ ageMs: 4_000, lastedMs: 14_000 });
});

it('does not add up bursts, with or without writes between them', () => {
  const { lag, waiting, write } = start();
  for (let burst = 0; burst < 5; burst++) write(0, 0, 0, 1_000, 2_000, 3_000, 4_000);
  expect(lag.lasting).toBeUndefined();
  vi.advanceTimersByTime(60_000);
  waiting.oldestWaitMs = 3_000;
  expect(lag.lasting).toBeUndefined();
});

it('does not count the time before a sample without a lag, as for a client that reads again', () => {
  const { lag, waiting, write } = start();
  write(...Array<number>(60).fill(0));
  waiting.watchers = [{ isCatchingUp: true, cursor: 5, openedAtMs: 0 }];
  expect(lag.lasting).toBeUndefined();
});

it('reports a backlog that outlasts the writes', () => {
  const { lag, waiting } = start();
  vi.advanceTimersByTime(12_000);
  waiting.zookeeperMs = 12_000;
  expect(lag.lasting).toMatchObject({ ageMs: 12_000, lastedMs: 12_000 });
});

it('counts a catch-up from its next change or from its start, and not while its client does not read', () => {
  const { lag, waiting } = start();
  vi.advanceTimersByTime(9_000);
  const ageOf = (watcher: Partial<Watcher>): number => {
    waiting.watchers = [{ isCatchingUp: true, cursor: 5, openedAtMs: 0, ...watcher }];
    return lag.ageMs;
  };
  const watchers = [{}, { cursor: 0 }, { openedAtMs: 8_500 }, { isCatchingUp: false }];
  expect(watchers.map(ageOf)).toEqual([4_000, 7_000, 500, 0]);
});
