import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { STORY_DESCRIPTIONS } from './bug-descriptions.js';
import { DESCRIBED_LEVELS, plantedBugsPage } from './planted-bugs-page.js';

it.each(DESCRIBED_LEVELS)(
  'the page of planted bugs describes exactly the bugs of the $title',
  ({ bugs, descriptions }) => {
    const planted = bugs.map(({ switches }) => switches.join('+'));
    expect(Object.keys(descriptions).sort()).toEqual(planted.sort());
  },
);

it('the page of planted bugs lists under scenario tests only bugs that a scenario switches on', () => {
  const directory = new URL('../../../consensus/testdata/', import.meta.url);
  const switches = readdirSync(directory).flatMap(
    (name) => /^cluster \d+ without (.*)$/m.exec(readFileSync(new URL(name, directory), 'utf8'))?.[1]!.split(' ') ?? [],
  );
  expect(switches).toEqual(expect.arrayContaining(Object.keys(STORY_DESCRIPTIONS)));
});

it('the page of planted bugs is up to date', async () => {
  await expect(plantedBugsPage()).toMatchFileSnapshot('../../../../docs/internals/planted-bugs.md');
});
