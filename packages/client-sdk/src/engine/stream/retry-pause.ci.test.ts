// @module-tag stepped-clock
import { expect, it, vi } from 'vitest';
import { createClientOver } from '../../client/create-client-over.ts';
import { StreamServer } from '../../testing/fake-stream-server.ts';

vi.mock('../../base/backoff.ts', () => ({ backoffMs: () => 600_000 }));

it('a call in the pause after a long outage does not wait for the end of that pause', async () => {
  const server = new StreamServer();
  server.isAway = true;
  await using client = createClientOver(server.open, { endpoints: ['127.0.0.1:1'], discover: false });
  await expect(client.delete('/early', { timeoutMs: 100 })).rejects.toMatchObject({ outcome: 'rejected' });
  server.isAway = false;
  await client.delete('/late', { timeoutMs: 4_000 });
  expect(server.applied).toEqual(['/late']);
});
