import { describe, expect, it } from 'vitest';
import { departed, planVoters, whyNoStandby, type MemberState } from './plan-voters.ts';

const REPLACE_AFTER_MS = 60_000;
const DOWN = { counts: false, countingMs: 0, isPresent: false, silentMs: 1_000 };
const LOST = { ...DOWN, silentMs: REPLACE_AFTER_MS };
const STOPPED = { ...DOWN, isStopping: true };
const STOPPED_LONG_AGO = { ...LOST, isStopping: true };

type Differences = Readonly<Record<number, Partial<MemberState>>>;

/** Members 1 to `count`, all healthy and connected except for `differences`. */
function membersOf(count: number, voters: readonly number[], differences: Differences = {}): MemberState[] {
  const ids = Array.from({ length: count }, (_, index) => index + 1);
  const healthy = { wantsVote: true, counts: true, countingMs: REPLACE_AFTER_MS, isStopping: false, isPresent: true };
  return ids.map((id) => ({
    ...{ ...healthy, id, isVoter: voters.includes(id), silentMs: 0, withdrawnMs: 0, connected: ids, defect: undefined },
    ...differences[id],
  }));
}

describe('planVoters', () => {
  it.each<[string, number, number[], Differences, number[]]>([
    ['keeps a fourth server as a spare', 4, [1, 2, 3], {}, [1, 2, 3]],
    ['replaces a stopping voter at once', 4, [1, 2, 3], { 1: { isStopping: true } }, [2, 3, 4]],
    ['replaces the only voter', 2, [1], { 1: { isStopping: true } }, [2]],
    ['replaces a stopping voter before a lost one', 4, [1, 2, 3], { 1: LOST, 2: { isStopping: true } }, [1, 3, 4]],
    ['replaces a lost voter before a withdrawn one', 4, [1, 2, 3], { 1: { withdrawnMs: 60_000 }, 2: LOST }, [1, 3, 4]],
    ['promotes no stopping observer', 4, [1, 2, 3], { 1: LOST, 4: { isStopping: true } }, [1, 2, 3]],
    ['replaces a voter that withdrew long ago', 4, [1, 2, 3], { 1: { withdrawnMs: REPLACE_AFTER_MS } }, [2, 3, 4]],
    ['keeps the spares for a voter that has just withdrawn', 5, [1, 2, 3], { 1: { withdrawnMs: 1 } }, [1, 2, 3]],
    ['does not grow while a voter is down', 5, [1, 2, 3], { 1: DOWN }, [1, 2, 3]],
    ['replaces a lost voter instead of growing', 5, [1, 2, 3], { 1: LOST }, [2, 3, 4]],
    ['promotes no observer that misses a voter', 5, [1, 2, 3], { 4: { connected: [1, 3, 5] } }, [1, 2, 3]],
    ['promotes no observers that miss each other', 3, [1], { 3: { connected: [1] } }, [1]],
    ['needs no connection to a lost voter', 4, [1, 2, 3], { 1: LOST, 4: { connected: [2, 3] } }, [2, 3, 4]],
    ['promotes no observer with a defect', 4, [1, 2, 3], { 1: LOST, 4: { defect: 'is small' } }, [1, 2, 3]],
    ['gives a vote back', 4, [1, 2, 4], {}, [1, 2, 3]],
    ['gives no vote back to a server that has just returned', 4, [1, 2, 4], { 3: { countingMs: 59_999 } }, [1, 2, 4]],
    ['gives no vote back while a voter is down', 4, [1, 2, 4], { 1: DOWN }, [1, 2, 4]],
    ['drops two stopped voters of five', 5, [1, 2, 3, 4, 5], { 1: STOPPED_LONG_AGO, 2: STOPPED_LONG_AGO }, [3, 4, 5]],
    ['waits for a restart first', 5, [1, 2, 3, 4, 5], { 1: STOPPED_LONG_AGO, 2: STOPPED }, [1, 2, 3, 4, 5]],
    ['drops no voter that may be cut off', 5, [1, 2, 3, 4, 5], { 1: STOPPED_LONG_AGO, 2: LOST }, [1, 2, 3, 4, 5]],
  ])('%s', (_title, count, voters, differences, expected) => {
    expect(planVoters(membersOf(count, voters, differences), REPLACE_AFTER_MS)).toEqual(expected);
  });

  it('drops a single stopped voter only for a feature level, and keeps three', () => {
    const five = membersOf(5, [1, 2, 3, 4, 5], { 1: STOPPED_LONG_AGO });
    expect(planVoters(five, REPLACE_AFTER_MS, false)).toEqual([1, 2, 3, 4, 5]);
    expect(planVoters(five, REPLACE_AFTER_MS, true)).toEqual([2, 3, 4, 5]);
    expect(planVoters(five.slice(0, 3), REPLACE_AFTER_MS, true)).toEqual([1, 2, 3]);
  });
});

it.each<[Differences, string | undefined]>([
  [{}, undefined],
  [{ 2: DOWN }, 'waits for voter 2 to return or to be replaced'],
  [{ 4: { connected: [1, 2] } }, 'has no connection to server 3: check addresses and firewalls'],
  [{ 4: { counts: false } }, 'has not caught up with the leader'],
])('whyNoStandby with %j is "%s"', (differences, expected) => {
  const members = membersOf(4, [1, 2, 3], differences);
  expect(whyNoStandby(members[3]!, members)).toBe(expected);
});

it('a promoted server waits only while the voters that are down make the next stop unsafe', () => {
  const three = membersOf(3, [1, 2, 3], { 1: DOWN });
  expect(whyNoStandby(three[2]!, three)).toContain('waits for voter 1');
  const five = membersOf(5, [1, 2, 3, 4, 5], { 1: DOWN });
  expect(whyNoStandby(five[4]!, five)).toBeUndefined();
  const one = membersOf(1, [1]);
  expect(whyNoStandby(one[0]!, one)).toBeUndefined();
});

describe('departed', () => {
  it.each([
    ['none', [3]],
    ['featureLevel', [3, 5]],
    ['join', [2, 3, 5]],
  ] as const)('on the occasion "%s" removes the observers %j', (occasion, expected) => {
    const starting = { ...STOPPED_LONG_AGO, isPresent: true };
    const differences = { 1: STOPPED_LONG_AGO, 2: STOPPED, 3: STOPPED_LONG_AGO, 4: DOWN, 5: LOST, 6: starting };
    expect(departed(membersOf(9, [1, 8, 9], differences), REPLACE_AFTER_MS, occasion)).toEqual(expected);
  });

  it('makes space in a full list by removing the observer that has been silent longest', () => {
    const members = membersOf(31, [1, 2, 3], { 7: DOWN, 8: { ...DOWN, silentMs: 2_000 } });
    expect(departed(members, REPLACE_AFTER_MS, 'join')).toEqual([8]);
    expect(departed(members, REPLACE_AFTER_MS, 'none')).toEqual([]);
  });
});
