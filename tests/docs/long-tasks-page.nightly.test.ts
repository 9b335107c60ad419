// Runs examples/long-tasks as its README says, with real processes.
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Project, readPage, ROOT } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';

test('a run is replaced, finishes in a deploy, and is resumed after a crash', async () => {
  await using cleanup = new Cleanup();
  const project = await Project.create(cleanup);
  await cp(join(ROOT, 'examples/long-tasks'), project.directory, { recursive: true });
  await project.linkPackages();
  await project.follow(await readPage('examples/long-tasks/README.md'), {
    edit: (text) => text.replaceAll(/PORT=\d+/g, 'PORT=0'),
  });
  async function start() {
    const command = project.start('PORT=0 exec node server.ts');
    await command.printed('listening on port');
    const url = `http://127.0.0.1:${/port (\d+)/.exec(command.output())![1]}/send?conversation=v1&customer=acme`;
    const send = async (steps: number) => (await fetch(`${url}&steps=${steps}`, { method: 'POST' })).status;
    return { ...command, send };
  }
  const [a, b, c] = await Promise.all([start(), start(), start()]);
  expect(await a.send(0)).toBe(400);

  expect(await a.send(1_000)).toBe(202);
  await a.printed('v1/1/1');
  await b.send(8);
  await b.printed('v1/2/1');
  b.kill('SIGTERM');
  expect(await b.exited).toBe(0);
  expect(b.output()).toContain('v1/2/8');
  expect(a.output() + c.output()).not.toContain('v1/2/');

  await a.send(5);
  await a.printed('v1/3/2');
  a.kill('SIGKILL');
  await c.printed('v1/3/5');
  expect(c.output()).not.toContain('v1/3/1');
});
