import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { startTestCluster } from './index.ts';

it('speaks TLS in memory, through the death of a leader, and leaves no files', async () => {
  const server = { tls: { clientCertificates: 'required' } } as const;
  let caFile: string;
  {
    await using cluster = await startTestCluster({ tls: true, server, timeoutMs: 30_000 });
    caFile = cluster.tls?.caFile ?? '';
    const client = cluster.client();
    await client.create('/a', 'x');
    const killed = await cluster.killLeader();
    await client.set('/a', 'y');
    await cluster.restart(killed.id);
    expect((await cluster.client({ of: [killed.id] }).get('/a')).stat.version).toBe(1);
    await expect(cluster.client({ tls: undefined }).get('/a')).rejects.toThrow('This port requires TLS');
    expect(existsSync(caFile)).toBe(true);
  }
  expect(existsSync(caFile)).toBe(false);
});
