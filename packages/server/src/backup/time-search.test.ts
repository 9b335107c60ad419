import { expect, it } from 'vitest';
import { MINUTE_MS, TestLog } from '../testing/test-backups.ts';
import { TimeSearch } from './time-search.ts';

const NOW = 10_000;
const FUTURE = 500_000;

/** Searches writes with these times, all in minutes. Their counters start at 1. */
function searchOf(times: number[], time: number): TimeSearch {
  const search = new TimeSearch(time * 60_000, NOW * 60_000);
  for (const [at, each] of times.entries()) search.add({ zxid: { epoch: 1, counter: at + 1 }, timeMs: each * 60_000 });
  return search;
}

it.each([
  ['a right clock', [600, 605, 605, 610], 607, 3, 0],
  ['the exact time of a write', [600, 605, 610], 605, 2, 0],
  ['a time after the last write', [600, 605], 700, 2, 0],
  ['a time after a clock was far ahead', [600, FUTURE, 605, 610], 607, 3, 0],
  ['a time while a clock was far ahead', [600, FUTURE, 605, 610], 602, 1, 1],
  ['a log that starts in the future', [FUTURE, 605, 610], 607, 2, 0],
  ['a time before a clock was far behind', [9_600, 9_610, 1, 9_620], 9_607, 1, 0],
  ['a time after a clock was corrected', [600, 540, 605, 610], 607, 3, 0],
  ['a time within the skew of an election', [600, 600.04, 600.01, 601], 600.02, 1, 0],
])('finds the write for %s', (_, times, time, counter, warnings) => {
  const search = searchOf(times, time);
  expect(search.resolve()).toMatchObject({ zxid: { counter }, warnings: { length: warnings } });
  expect(search.earliest).toMatchObject({ zxid: { counter } });
});

it.each([
  [[600, 650, 605, 610, 720], 660, 4],
  [[9_600, 9_610, 1, 9_620], 9_615, 3],
])('starts a range before the writes of %j whose clock may have been behind', (times, time, counter) => {
  const search = searchOf(times, time);
  expect(search.resolve()).toMatchObject({ zxid: { counter }, warnings: [] });
  expect(search.earliest).toMatchObject({ zxid: { counter: 2 } });
});

it.each([[[600, 605, 545, 610]], [[600, 605, 545]]])(
  'refuses a time before the start of %j, and hides no write',
  (times) => {
    const search = searchOf(times, 590);
    expect(() => search.resolve()).toThrow(/log starts at 0x100000001 .* Give a zxid: 0x100000003/);
    expect(search.earliest).toBeUndefined();
  },
);

it('finds no write before the first', () => {
  expect(searchOf([600, 605], 599).resolve()).toBeUndefined();
});

it.each([
  [[600, 610, 602, 620], 'followed by'],
  [[600, 610, 602], 'the last write'],
])('refuses a time that %j passes twice, and starts a range at the first', (times, words) => {
  const search = searchOf(times, 605);
  expect(() => search.resolve()).toThrow(new RegExp(`more than once.* 0x100000001 .*; or 0x100000003 .*${words}`));
  expect(search.earliest).toMatchObject({ zxid: { counter: 1 } });
});

it('throws the reason of a gap only for a time in it', () => {
  const resolve = (time: number) => {
    const search = searchOf([600, 605], time);
    search.addGap(new Error('no log'));
    search.add({ zxid: { epoch: 1, counter: 9 }, timeMs: 700 * 60_000 });
    return search.resolve()?.zxid.counter;
  };
  expect([resolve(602), resolve(700)]).toEqual([1, 9]);
  expect(() => resolve(650)).toThrow('no log');
});

it('gives a block without a time that of the write before it', () => {
  const search = new TimeSearch(MINUTE_MS);
  for (const block of new TestLog(2).add(undefined, { timeMs: 0 }).blocks) search.addBlock(block);
  expect(search.resolve()).toMatchObject({ zxid: { counter: 1 } });
});
