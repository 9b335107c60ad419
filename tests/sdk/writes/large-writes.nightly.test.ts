import { createClient } from '@zkl/client-sdk';
import { describe, expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';

const MIB = 1_048_576;
const CLIENTS = 8;
const WRITES = 4;

describe('concurrent large writes from many clients', () => {
  it.each([
    ['large enough', {}],
    ['too small for all at once', { pendingBytesMax: 4 * MIB }],
  ])('concurrent 1 MiB writes from eight clients all succeed (pending-write buffer: %s)', async (_, limits) => {
    await using cluster = await Cluster.start(3, { limits });
    const clients = Array.from({ length: CLIENTS }, () =>
      createClient({ endpoints: [...cluster.endpoints], timeoutMs: 100_000 }),
    );
    await Promise.all(clients.map((client, i) => client.create(`/large-${i}`)));
    await Promise.all(
      clients.flatMap((client, i) =>
        Array.from({ length: WRITES }, (_, at) => client.set(`/large-${i}`, Buffer.alloc(MIB, 16 * i + at))),
      ),
    );
    for (const [i, client] of clients.entries()) {
      const { data, stat } = await client.get(`/large-${i}`);
      expect(stat.version).toBe(WRITES);
      expect(Buffer.compare(data!, Buffer.alloc(MIB, 16 * i + WRITES - 1))).toBe(0);
      await client.close();
    }
  });
});
