import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { KNOWN_MISTAKES } from './known-zookeeper-bugs.ts';
import { PLANTED_NODE_BUGS } from './node/planted-bugs.ts';
import { PLANTED_BUGS } from './core/planted-bugs.ts';

const stories = new URL('../../consensus/testdata/', import.meta.url);
const planted = new Set([...PLANTED_BUGS, ...PLANTED_NODE_BUGS].flatMap(({ switches }) => switches));

/** The ZooKeeper bugs that guided the design. None may be dropped from the list. */
const ROWS = [2845, 3911, 4643, 4685, 4394, 4925, 3104, 4712, 2355, 4882, 4846, 1419, 4708].map(
  (number) => `ZOOKEEPER-${number}`,
);

describe('the list of known ZooKeeper bugs', () => {
  it('the list of known ZooKeeper bugs includes every bug that guided the design', () => {
    const first = KNOWN_MISTAKES.map(({ knownAs }) => knownAs[0]);
    expect(first).toEqual(expect.arrayContaining([...ROWS, 'TLA+ issue 1', 'TLA+ issue 2', 'fuzzy snapshots']));
  });

  it.each(KNOWN_MISTAKES)(
    'covers $knownAs with a planted bug, or gives a reason why there is none',
    ({ stories: names, switches, noSwitch }) => {
      expect(names.length + switches.length > 0 || noSwitch !== undefined).toBe(true);
      expect(switches.length > 0 || noSwitch !== undefined).toBe(true);
      for (const story of names) expect(existsSync(new URL(`${story}.txt`, stories)), story).toBe(true);
      for (const name of switches) expect(planted, name).toContain(name);
    },
  );
});
