import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@connectrpc/connect';
import { SessionService, ZnodeService } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo } from '../clients.ts';
import { keepPinging, openSession, StreamClient } from '../stream-client.ts';

const TIMEOUT_MS = 2_000;

it('heartbeats stop counting while a reply to a write waits for lagging watches, but not a reply to a read', async () => {
  await using cleanup = new Cleanup();
  const { server, baseUrl } = await startServer(cleanup);
  const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
  await znodes.create({ path: '/big' });
  const transport = connectTo(cleanup, baseUrl);
  const { ref } = await openSession(createClient(SessionService, transport), TIMEOUT_MS);
  const stream = await StreamClient.open(transport, { session: ref, attachment: 1n });
  cleanup.add(() => stream.kill());
  cleanup.add(keepPinging(stream, TIMEOUT_MS / 10));
  stream.operate({ kind: 'watch', watch: { id: 1, path: '/big', scope: 'subtree', withData: true } });
  await stream.nextReplies(1);
  stream.paused = true;
  for (let count = 0; count < 10; count += 1) await znodes.set({ path: '/big', data: new Uint8Array(500_000) });

  stream.operate({ kind: 'sync' });
  await delay(2 * TIMEOUT_MS);
  expect(server.status().sessions).toBe(1);

  stream.write({ command: { kind: 'delete', path: '/none', expectedVersion: -1 } });
  await until('the session to expire', () => server.status().sessions === 0);
});
