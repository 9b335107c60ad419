import { once } from 'node:events';
import { createClient, isZklError } from '@zkl/client-sdk';
import { fencedGet, fencedSet } from '@zkl/client-sdk/recipes/fencing';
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
    let task: number;
    try {
      // Both fail once a later leader has read, so two leaders never complete the same task.
      task = Number((await fencedGet(client, `${root}/done`, term.token)).text()) + 1;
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
