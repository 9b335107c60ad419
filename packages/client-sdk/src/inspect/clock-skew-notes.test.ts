import { expect, it } from 'vitest';
import { clockNotes } from './clock-skew-notes.ts';

const HOUR_MS = 3_600_000;

/** Server 1 leads. An undefined offset stands for a server of release 0.6. */
function notes(offsets: (number | undefined)[], writesAheadMs = 0): string[] {
  const servers = offsets.map((offsetMs, at) => ({
    serverId: at + 1,
    role: at === 0 ? ('leading' as const) : ('following' as const),
    clock: offsetMs === undefined ? undefined : { offsetMs, writesAheadMs },
  }));
  return clockNotes(servers).map(([text, severity]) => `${severity} ${text.split(',')[0]}`);
}

it("says nothing if the servers agree, however wrong the reader's clock is", () => {
  expect(notes([HOUR_MS, HOUR_MS + 4_000, HOUR_MS - 4_000])).toEqual([]);
  expect(notes([HOUR_MS])).toEqual([]);
  expect(notes([])).toEqual([]);
});

it('names the server that differs, and is more urgent about the leader', () => {
  expect(notes([0, -6_000, 0])).toEqual(["warn server 2: its clock is 6 seconds behind the others'"]);
  expect(notes([365 * 24 * HOUR_MS, 0, 0, 20])).toEqual(["bad server 1: its clock is 365 days ahead of the others'"]);
});

it('leaves out servers that report no clock, and names both of the two that remain', () => {
  expect(notes([HOUR_MS, undefined, undefined])).toEqual([]);
  expect(notes([undefined, HOUR_MS, 0])).toEqual([
    "warn server 2: its clock is 60 minutes ahead of the others'",
    "warn server 3: its clock is 60 minutes behind the others'",
  ]);
});

it("says once that the time of writes is ahead of the leader's clock", () => {
  expect(notes([0, 0, 0], 3 * HOUR_MS)).toEqual(["bad new writes get a time 3 hours ahead of the leader's clock"]);
  expect(notes([0, 0, 0], 200)).toEqual([]);
});
