import { fromBinary } from '@bufbuild/protobuf';
import { Relay } from '@zkl/client-sdk/internal/channels';
import { StatusResponseSchema } from '@zkl/protocol';
import { startTestCluster } from '@zkl/testing';
import { expect, it } from 'vitest';
import { until } from '../../support/until.ts';

/**
 * Calls Status through the relay. Resolves with the id of the responding server, or with the reason
 * why the call ended.
 */
function status(relay: Relay): Promise<unknown> {
  return new Promise((resolve) => {
    relay.call('/zkl.v1.ClusterService/Status', new Uint8Array(), {
      onMessage: (message) => resolve(fromBinary(StatusResponseSchema, message).serverId),
      onEnd: resolve,
    });
  });
}

it('the request relay of the SDK moves from a frozen server to a discovered one, and does not repeat a request that it has sent', async () => {
  await using cluster = await startTestCluster({ servers: 3 });
  const leader = await cluster.leader();
  const client = cluster.client({ of: [leader.id] });
  await client.cluster.statusAll({ timeoutMs: 60_000 });
  const relay = new Relay(client);
  await until('the leader to respond', async () => (await status(relay)) === leader.id);
  leader.pause();
  const sent = status(relay);
  let responder: unknown;
  await until('another server to respond', () => {
    void status(relay).then((result) => typeof result === 'number' && (responder = result));
    return responder !== undefined;
  });
  expect(responder).not.toBe(leader.id);
  expect(await sent).toBe('lost');
});
