import { PassThrough } from 'node:stream';
import { startTestCluster } from '@zkl/testing';
import { expect, it } from 'vitest';
import { Output } from '../../packages/cli/src/output/output.ts';
import type { Context } from '../../packages/cli/src/framework/context.ts';
import { statusCommand } from '../../packages/cli/src/commands/cluster/status-command.ts';

it('`status` shows all servers even if only one can be reached', async () => {
  await using cluster = await startTestCluster({ timeoutMs: 60_000 });
  const id = ((await cluster.leader()).id % 3) + 1;
  cluster.partition([[1, 2, 3]], { clients: [id] });
  const client = cluster.client({ of: [id] });
  const status = async (): Promise<unknown[]> => {
    const out = new PassThrough({ encoding: 'utf8' });
    const output = new Output({ json: true, colors: false, streams: { out, error: out } });
    const connection = { client: async () => client, settings: { endpoints: [] } };
    const context = { connection, output, timeoutMs: 500 } as unknown as Context;
    await statusCommand.run(context, [], {});
    const rows = (out.read(out.readableLength) as string)
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    return rows.map((row) => [row['id'], row['serving'], row['via']]);
  };
  await expect
    .poll(status, { timeout: 20_000 })
    .toEqual([1, 2, 3].map((one) => [one, true, one === id ? undefined : id]));
});
