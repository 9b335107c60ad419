import { create, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { AttachResponseSchema, Outcome } from '@zkl/protocol';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { createClientOver } from '../../client/create-client-over.ts';
import { StreamServer } from '../../testing/fake-stream-server.ts';
import type { OpenChannel, StreamListener } from '../../transport/channel/channel.ts';

const NEW_MEMBERS = { leader: { epoch: 1, membersZxid: 5n, members: [{ serverId: 2, address: '127.0.0.1:2' }] } };
const SHUTDOWN = { goodbye: { code: 'SHUTTING_DOWN', outcome: Outcome.REJECTED, retryable: true } };

/** An idle client that knows only the server on port 1. `send` delivers a message on its stream. */
async function idleClient() {
  const [old, added] = [new StreamServer(), new StreamServer()];
  const streamPorts: string[] = [];
  let stream: StreamListener;
  const open: OpenChannel = (target) => {
    const { port } = new URL(target.url);
    const channel = (port === '2' ? added : old).open(target);
    return {
      ...channel,
      openStream: (method, listener) => {
        streamPorts.push(port);
        return channel.openStream!(method, (stream = listener));
      },
    };
  };
  const client = createClientOver(open, { endpoints: ['127.0.0.1:1'] });
  await client.delete('/before');
  const send = (response: MessageInitShape<typeof AttachResponseSchema>) =>
    stream.onMessage(toBinary(AttachResponseSchema, create(AttachResponseSchema, response)));
  return { client, old, streamPorts, send, [Symbol.asyncDispose]: () => client.close() };
}

it('moves to a member that only the last message of its stream has named', async () => {
  await using idle = await idleClient();
  idle.send(NEW_MEMBERS);
  idle.old.isAway = true;
  idle.old.cut();
  await idle.client.exists('/after');
  expect(idle.old.applied).toEqual(['/before']);
});

it.each(['the same', 'a later'])('reconnects while idle if a shutdown follows new members in %s read', async (read) => {
  await using idle = await idleClient();
  idle.send(NEW_MEMBERS);
  if (read === 'a later') await nextTurn();
  idle.send(SHUTDOWN);
  await nextTurn();
  expect(idle.streamPorts).toEqual(['1', '2']);
});
