import { expect, it } from 'vitest';
import { DESCRIBED_LEVELS, plantedBugsPage } from './planted-bugs-page.js';

it.each(DESCRIBED_LEVELS)('$title: describes exactly the bugs that are planted', ({ bugs, descriptions }) => {
  const planted = bugs.map(({ switches }) => switches.join('+'));
  expect(Object.keys(descriptions).sort()).toEqual(planted.sort());
});

it('keeps the page of planted bugs up to date', async () => {
  await expect(plantedBugsPage()).toMatchFileSnapshot('../../../../docs/internals/planted-bugs.md');
});
