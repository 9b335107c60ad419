import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { PLANTED_BUGS } from '../core/planted-bugs.ts';
import { PLANTED_NODE_BUGS } from '../node/planted-bugs.ts';
import { PLANTED_WORLD_BUGS } from '../world/planted-bugs.ts';
import { CORE_DESCRIPTIONS, NODE_DESCRIPTIONS, STORY_DESCRIPTIONS, WORLD_DESCRIPTIONS } from './bug-descriptions.ts';

it.each([
  { level: 'core', bugs: PLANTED_BUGS, descriptions: CORE_DESCRIPTIONS },
  { level: 'node', bugs: PLANTED_NODE_BUGS, descriptions: NODE_DESCRIPTIONS },
  { level: 'world', bugs: PLANTED_WORLD_BUGS, descriptions: WORLD_DESCRIPTIONS },
])('exactly the planted bugs of the $level level have a description', ({ bugs, descriptions }) => {
  const planted = bugs.map(({ switches }) => switches.join('+'));
  expect(Object.keys(descriptions).sort()).toEqual(planted.sort());
});

it('every bug that is described for scenario tests is switched on by a scenario', () => {
  const directory = new URL('../../../consensus/testdata/', import.meta.url);
  const switches = readdirSync(directory).flatMap(
    (name) => /^cluster \d+ without (.*)$/m.exec(readFileSync(new URL(name, directory), 'utf8'))?.[1]!.split(' ') ?? [],
  );
  expect(switches).toEqual(expect.arrayContaining(Object.keys(STORY_DESCRIPTIONS)));
});
