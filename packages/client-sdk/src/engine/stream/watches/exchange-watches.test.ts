import { create, type MessageInitShape } from '@bufbuild/protobuf';
import type { AttachResponseSchema, ExchangeRequest } from '@zkl/protocol/lean';
import { appendReply, ByteWriter } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Channel } from '../../../transport/channel/channel.ts';
import { createClientOver } from '../../../client/create-client-over.ts';

const MEMBERS = [1, 2].map((serverId) => ({ serverId, address: `127.0.0.1:${serverId}` }));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Two servers behind channels without streams. The test responds to requests with operations. */
class ExchangeServers {
  view = { leaderId: 0, epoch: 1 };
  readonly requests: { serverId: number; respond(response: MessageInitShape<typeof AttachResponseSchema>): void }[] =
    [];

  channel(serverId: number): Channel {
    return {
      aliveAtMs: 0,
      unary: (method, _request, _timeoutMs, onResult) => {
        const message = create(method.output, { members: MEMBERS, serverId, ...this.view } as never);
        queueMicrotask(() => onResult({ kind: 'answer', message }));
        return () => false;
      },
      serverStream: (method, request, onMessage, onEnd) => {
        const respond = (response: unknown): void => void onMessage(create(method.output, response as never));
        const immediate = setImmediate(() => {
          respond({ welcome: { layout: 1, header: { serverId, ...this.view } } });
          if ((request as unknown as ExchangeRequest).operations.length > 0) this.requests.push({ serverId, respond });
          else onEnd({ kind: 'lost', sent: true, reason: 'The response is complete', cause: undefined });
        });
        return () => clearImmediate(immediate);
      },
      probe: () => undefined,
      close: () => undefined,
    };
  }
}

it('moves its watches to a new leader when one is added while the move waits for replies', async () => {
  const servers = new ExchangeServers();
  await using client = createClientOver(({ url }) => servers.channel(Number(new URL(url).port)), {
    endpoints: MEMBERS.map(({ address }) => address),
    discover: true,
  });
  const watch = (path: string): void => void client.watch(path).forEach(() => undefined);
  watch('/answered');
  watch('/unanswered');
  await vi.advanceTimersByTimeAsync(50);
  // The client starts at a random server, and the other one becomes the leader.
  const first = servers.requests[0]!;
  servers.view = { leaderId: 3 - first.serverId, epoch: 2 };
  const writer = new ByteWriter();
  appendReply({ kind: 'done', zxid: { epoch: 2, counter: 1 } }, writer);
  first.respond({ leader: servers.view, replies: writer.content() });
  watch('/added');
  await vi.advanceTimersByTimeAsync(50);
  expect(servers.requests.map(({ serverId }) => serverId)).toEqual([first.serverId, servers.view.leaderId]);
});
