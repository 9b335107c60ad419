import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { blocksOf, Project, readPage } from './follow-page.ts';
import { run } from '../run-zkl.ts';

test('the commands and the JavaScript in docs/data-model.md do what the page says', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await project.linkPackages();
  const page = await readPage('docs/data-model.md');
  await project.follow(page);

  const fragments = blocksOf(page).filter(({ language }) => language === 'js');
  const program = fragments.map(({ text }) => text).join('');
  await project.save('basics.mjs', program);
  const { code, stdout, stderr } = await run(join(project.directory, 'basics.mjs'), []);
  expect([code, stderr]).toEqual([0, '']);
  const promised = [...program.matchAll(/\/\/ prints: (.*)/g)].map(([, line]) => line);
  expect(stdout.trimEnd().split('\n')).toEqual(promised);
});
