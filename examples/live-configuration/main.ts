import { createClient, isZklError } from '@zkl/client-sdk';
import { z } from 'zod';
import { openCluster } from './cluster.js';

/** The schema is checked on every read and write. Any Standard Schema validator works. */
const Limits = z.object({ requestsPerSecond: z.int().positive() });

await using cluster = await openCluster();
await using service = createClient({ endpoints: cluster.endpoints });
await using anna = createClient({ endpoints: cluster.endpoints });
await using ben = createClient({ endpoints: cluster.endpoints });

// A sequential znode gives each run its own subtree.
const { path: root } = await anna.create('/live-configuration-', null, { sequential: true });
const path = `${root}/limits`;
await anna.node(path, Limits).create({ requestsPerSecond: 10 });

/**
 * The service starts with the current limits, then receives every change in order, without polling.
 */
const values = service.node(path, Limits).watch();
const first = await values.next();
console.log(`service: starting with ${first.value?.value?.requestsPerSecond} requests per second`);

/** Applies changes until the limit equals `last`. `undefined` means that the znode was deleted. */
async function serveUntil(last: number | undefined): Promise<void> {
  for (;;) {
    const requestsPerSecond = (await values.next()).value?.value?.requestsPerSecond;
    if (requestsPerSecond === undefined) console.log('service: the limits were deleted, exiting');
    else console.log(`service: ${requestsPerSecond} requests per second from now on`);
    if (requestsPerSecond === last) return;
  }
}

/**
 * An operator raises the limit. `update` writes only if the znode has not changed since it was
 * read, and retries otherwise.
 */
async function raise(operator: typeof anna, times: number): Promise<void> {
  const limits = operator.node(path, Limits);
  for (let time = 0; time < times; time += 1) {
    await limits.update(({ requestsPerSecond }) => ({ requestsPerSecond: requestsPerSecond + 1 }));
  }
}

await Promise.all([raise(anna, 3), raise(ben, 3), serveUntil(16)]);

const { value } = await ben.node(path, Limits).get();
console.log(`anna and ben raised it three times each, at the same time: ${value.requestsPerSecond}`);

try {
  await ben.node(path, Limits).set({ requestsPerSecond: -1 });
} catch (error) {
  if (!isZklError(error, 'INVALID_VALUE')) throw error;
  console.log(`rejected before it was sent: ${error.code}`);
}

await Promise.all([anna.deleteRecursive(root), serveUntil(undefined)]);
await values.return?.();
