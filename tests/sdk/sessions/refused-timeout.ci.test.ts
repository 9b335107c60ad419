import { createClient, schedule } from '@zkl/client-sdk';
import { afterAll, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { startProgram } from '../start-program.ts';

const cleanup = new Cleanup();
afterAll(() => cleanup[Symbol.asyncDispose]());
const { baseUrl } = await startServer(cleanup, { timing: { maxSessionTimeoutMs: 120_000 } });

it.each(['schedule', 'scheduleEach', 'PersistentEphemeral'])(
  'a process ends if the session timeout of an unawaited %s is refused',
  async (recipe) => {
    await using program = await startProgram('unawaited-recipe.ts', [baseUrl, recipe]);
    await expect(program.line('never')).rejects.toThrow(/has ended:[^]*does not grant a session timeout of 300000 ms/);
  },
);

it('an application that awaits `ready` gets that error instead', async () => {
  await using client = createClient({ endpoints: [baseUrl], logger: false });
  const job = schedule(client, 'job', { cron: '0 3 * * *', sessionTimeoutMs: 300_000 }, () => undefined);
  await expect(job.ready).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});
