import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { blocksOf, commandsOf, Project, readPage } from './follow-page.ts';

test('every command in docs/import-export.md does what the page says', async () => {
  await using cleanup = new Cleanup();
  const { server } = await startServer(cleanup);
  const project = await Project.create(cleanup);
  await project.linkPackages();
  await project.run(`export ZKL_ENDPOINTS=127.0.0.1:${server.address.port}`);
  const blocks = blocksOf(await readPage('docs/import-export.md'));
  expect(blocks.length).toBeGreaterThan(10);
  let printed = '';
  for (const { language, text } of blocks) {
    if (language === 'js') await project.save('follow.mjs', text);
    // Skip the CI workflow, which runs last, and the sample output whose timings vary.
    else if (language === 'yaml' || language === 'console') continue;
    // Any other block shows the output of the command before it.
    else if (language !== 'sh') expect(printed).toContain(text);
    else for (const line of commandsOf(text)) printed = await project.run(line);
  }
  const follower = project.start('node follow.mjs');
  await follower.printed('host: ');
  await project.run('echo db4.internal > config/db/host && npx zkl apply config /app --text');
  await follower.printed('host: db4.internal');

  const workflow = blocks.find(({ language }) => language === 'yaml')!.text;
  await project.run('zkl create /app/invoice-number 41');
  await project.run(/npx --no-install zkl apply [^$]*/.exec(workflow)![0].replaceAll(/\s+/g, ' '));
  expect(await project.run('zkl get /app/invoice-number')).toContain('41');
});
