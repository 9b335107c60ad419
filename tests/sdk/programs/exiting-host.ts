/** Closes its client on SIGTERM, and exits in the same event loop iteration, as Next.js does. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Counter, createClient, enqueue, Lock, Queue, schedule, withLock } from '@zkl/client-sdk';

const [options, name, work] = process.argv.slice(2) as [string, string, string];
const drain = work === 'forgotten' && { drainTimeoutMs: 100, logger: false as const };
const client = createClient({ ...(JSON.parse(options) as { endpoints: string[] }), discover: false, ...drain });
let makeLastCalls: (() => void) | undefined;
process.once('SIGTERM', () => {
  makeLastCalls?.();
  void client.close();
  process.exit(143);
});

/**
 * The signal must not arrive while the client writes, because a later write would wait for the next
 * iteration. A lock starts its watch after 25 ms. Timers fire in order, also on a busy machine.
 */
async function announce(): Promise<void> {
  await sleep(50);
  await client.exists('/');
  await sleep(20);
  process.stdout.write('{"event":"running"}\n');
}

await client.exists('/');
if (work === 'job') {
  await new Lock(await client.session(), `/${name}`).acquire();
  schedule(client, name, { cron: '* * * * * *' }, ({ signal }) =>
    announce().then(() => sleep(600_000, null, { signal })),
  );
} else if (work === 'locks') {
  await new Lock(await client.session(), `/${name}`).acquire();
  withLock(client, `/${name}`, () => undefined).catch(() => undefined);
  while ((await client.exists(`/${name}`))?.numChildren !== 2) await sleep(10);
  await announce();
} else if (work === 'forgotten') {
  // This program never releases its lock, and lets the process exit by itself.
  process.removeAllListeners('SIGTERM').once('SIGTERM', () => void client.close());
  const session = await client.session();
  await new Lock(session, `/${name}`).acquire();
  await session.watch('/').ready();
  await announce();
} else if (work === 'burst') {
  // This exit does not close the client. The second timer makes it follow the sending of the calls,
  // in the same event loop iteration.
  process.removeAllListeners('SIGTERM').once('SIGTERM', () => {
    setTimeout(() => Array.from({ length: 40 }, (_, at) => client.create(`/${name}/${at}`)));
    setTimeout(() => setImmediate(() => process.exit(143)));
  });
  // An idle client does not keep the process alive.
  process.stdin.resume();
  await client.create(`/${name}`);
  await announce();
} else {
  const session = await client.session();
  const queue = new Queue(session, `/${name}`);
  await queue.put('');
  const item = await queue.take();
  const result = `/${name}-result`;
  const writes: Readonly<Record<string, () => unknown>> = {
    write: () => client.put(result, ''),
    update: () => new Counter(client, result).add(),
    enqueue: () => enqueue(client, result, ''),
    bulk: () => Array.from({ length: 40 }, () => client.put(result, new Uint8Array(500_000))),
    'session-item': () => queue.put('next'),
  };
  makeLastCalls = () => {
    writes[work]!();
    void item.acknowledge();
    if (work === 'update') void session.close();
  };
  await announce();
}
