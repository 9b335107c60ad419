import { PLANTED_BUGS, runSeed, stormFragment } from '@zkl/simulator/core';
import { describe, expect, it } from 'vitest';
import { headlineOf } from '../texts/headline.ts';
import { FAULTS, pressOf, suggestMoves } from '../texts/suggested-actions.ts';
import { quorumOf } from './recorded-frame.ts';
import { ACTIONS_MAX, BadLink, formatMoment, parseMoment, TIME_MAX } from './moment-link.ts';
import { FIRST_SCENE, Player } from './player.ts';
import { switchesOf } from './simulator-settings.ts';
import { letterOf } from './linked-log-blocks.ts';

const open = (link: string): Player => new Player(parseMoment(link));
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

describe('a lab run with random faults', () => {
  it('has the same trace hash as vopr, and loses no write', () => {
    for (const seed of upTo(20)) {
      const { run, frame } = open(`#storm=${seed}&at=${TIME_MAX}`);
      expect([seed, run.cluster.trace.hash, run.breach, frame.lost]).toEqual([
        seed,
        runSeed(seed).traceHash,
        undefined,
        [],
      ]);
      expect(frame.committed.length).toBeGreaterThan(0);
    }
  });

  it('counts only voters toward a majority while the members change', () => {
    const sizes = upTo(8).map((seed) => {
      const { run, frame } = open(`${stormFragment(seed, { members: true })}&at=${TIME_MAX}`);
      const { voters } = run.cluster.members.committed.quorums;
      expect([run.cluster.trace.hash, run.breach, frame.lost]).toEqual([
        runSeed(seed, { members: true }).traceHash,
        undefined,
        [],
      ]);
      expect(quorumOf(frame)).toBe(Math.floor(voters.length / 2) + 1);
      return frame.servers.length - voters.length;
    });
    expect(Math.max(...sizes)).toBeGreaterThan(1);
  });

  it('reports no liveness violation if the user keeps a server dead', () => {
    const player = open('#storm=2');
    player.seek(player.run.end - 100);
    player.act(['kill.1']);
    player.seek(TIME_MAX);
    expect([player.frame.servers[0]!.state, headlineOf(player).title]).toEqual([
      'dead',
      'The run is over. Nothing is lost.',
    ]);
  });

  it('ends like the same seed in vopr, with each planted bug', () => {
    for (const bugs of PLANTED_BUGS.map(({ switches }) => switches.join('+'))) {
      const { failure, traceHash } = runSeed(5, { servers: 3, plantedBugs: switchesOf(bugs) });
      const player = open(stormFragment(5, { servers: 3, bugs }));
      expect(player.isAtEnd).toBe(false);
      player.seek(TIME_MAX);
      expect([bugs, player.run.cluster.trace.hash, headlineOf(player).isAlarm ?? false]).toEqual([
        bugs,
        traceHash,
        failure !== undefined,
      ]);
    }
  });
});

describe('a lab link', () => {
  it.each([FIRST_SCENE, '#seed=1&servers=1', '#seed=2&servers=2', '#seed=3&servers=9'])(
    'reproduces the actions that a user applied to %s, including those in the past',
    (link) => {
      const player = open(link);
      for (const turn of upTo(40)) {
        player.seek(player.at + (turn % 7 === 0 ? -333 : (turn * 97.3) % 700));
        if (turn % 4 === 0) player.stepOn();
        const { frame } = player;
        const press = pressOf(frame, frame.servers[(turn * turn) % frame.servers.length]!, FAULTS[turn % 3]!);
        expect(player.act((turn % 2 === 0 ? press : (suggestMoves(player)[0] ?? press)).commands)).toBeUndefined();
        expect(headlineOf(player).isAlarm).toBeUndefined();
      }
      const again = open(player.link);
      expect(again.run.cluster.trace.hash).toBe(player.run.cluster.trace.hash);
      expect(again.run.record.eventLog).toEqual(player.run.record.eventLog);
    },
  );

  it('survives parsing and formatting, even if it was percent-encoded', () => {
    const link = '#storm=7&servers=3&members=off&bugs=a+b&rules=off&do=5:cut.1-2,9:bugs.&at=12';
    expect(formatMoment(parseMoment(link))).toBe(link);
    expect(formatMoment(parseMoment(link.replace(/[+:,]/g, encodeURIComponent)))).toBe(link);
  });

  it.each([
    '#x',
    '#seed=',
    '#seed=-1',
    '#seed=1&servers=10',
    '#storm=1&members=3',
    '#seed=1&at=200001',
    '#seed=1&do=1:kill.6',
    '#seed=1&do=1:cut.2-2',
    '#seed=1&do=1:kil',

    '#seed=1&bugs=<b>',
  ])('is rejected if it is %s', (link) => {
    expect(() => open(link)).toThrow(BadLink);
  });

  it('never holds more actions than the parser accepts', () => {
    const player = open(FIRST_SCENE);
    player.act(upTo(ACTIONS_MAX).map(() => 'wake.1'));
    expect(player.act(['kill.1'])).toMatch(/500 actions at most/);
    expect(open(player.link).run.setup.actions).toHaveLength(ACTIONS_MAX);
  });
});

it('an action in the past discards the actions after it', () => {
  const player = open('#seed=4&do=2500:kill.5&at=4000');
  player.seek(2_200);
  player.act(['kill.1']);
  player.seek(4_000);
  expect(player.frame.servers.map(({ state }) => state)).toEqual(['dead', 'up', 'up', 'up', 'up']);
});

it('the labels of writes continue with AA after Z', () => {
  expect([0, 25, 26, 701, 702].map(letterOf)).toEqual(['A', 'Z', 'AA', 'ZZ', 'AAA']);
});
