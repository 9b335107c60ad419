/** A job that takes locks after its client's shutdown has timed out. Only zkl keeps it alive. */
import { createClient, runOnce, withLock, type ZklError } from '@zkl/client-sdk';

const client = createClient({
  endpoints: [process.argv[2]!],
  discover: false,
  logger: false,
  timeoutMs: 3_000,
  drainTimeoutMs: 1,
});
let onStart: () => void;
const closed = new Promise<void>((resolve) => (onStart = resolve)).then(() => client.close());
let billed = 0;
const job = runOnce(
  client,
  'billing',
  1,
  async () => {
    onStart();
    await closed;
    for (const id of [0, 1, 2])
      await withLock(client, `/accounts/${id}`, () => (billed += 1), { sessionTimeoutMs: 9_000 }).catch(
        () => undefined,
      );
  },
  { keepMs: 86_400_000 },
);
const outcome = await job.then(
  () => 'recorded',
  ({ code }: ZklError) => code,
);
process.stdout.write(`billed ${billed}: ${outcome}`);
