import { once } from 'node:events';
import { createClient, isZklError } from '@zkl/client-sdk';
import { fencedSet } from '@zkl/client-sdk/recipes/fencing';
import { leaderTerms } from '@zkl/client-sdk/recipes/leader-election';

/**
 * A worker process. It waits until it is elected, then does the tasks in order, starting with the
 * first unfinished one.
 */
const [root = '', name = ''] = process.argv.slice(2);
await using client = createClient({ endpoints: (process.env.ZKL_ENDPOINTS ?? '').split(',') });

for await (const term of leaderTerms(client, `${root}/leader`, { data: name, sessionTimeoutMs: 1_000 })) {
  await report(`${name} leads`);
  while (!term.signal.aborted) {
    const task = Number((await client.get(`${root}/done`)).text()) + 1;
    try {
      // Rejected if a later leader has written, so two leaders never complete the same task.
      await fencedSet(client, `${root}/done`, String(task), term.token);
    } catch (error) {
      if (isZklError(error, 'BAD_VERSION')) break;
      throw error;
    }
    await report(`${name} does task ${task}`);
  }
}

/** Sends a message to the parent process, and waits for its reply before continuing. */
async function report(message: string): Promise<void> {
  const reply = once(process, 'message');
  process.send?.(message);
  await reply;
}
