import { create, toBinary } from '@bufbuild/protobuf';
import { AttachResponseSchema } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { createClientOver } from '../../client/create-client-over.js';
import { StreamServer } from '../../testing/stream-server.js';
import type { OpenChannel, StreamListener } from '../../transport/channel/channel.js';

it('moves to a member that only the last message of its stream has named', async () => {
  const [old, added] = [new StreamServer(), new StreamServer()];
  let stream: StreamListener | undefined;
  const open: OpenChannel = (target) => {
    if (target.url.endsWith(':2')) return added.open(target);
    const channel = old.open(target);
    return { ...channel, openStream: (method, listener) => channel.openStream!(method, (stream = listener)) };
  };
  await using client = createClientOver(open, { endpoints: ['127.0.0.1:1'] });
  await client.delete('/before');

  const leader = { epoch: 1, membersZxid: 5n, members: [{ serverId: 2, address: '127.0.0.1:2' }] };
  stream!.onMessage(toBinary(AttachResponseSchema, create(AttachResponseSchema, { leader })));
  old.isAway = true;
  old.cut();
  await client.exists('/after');
  expect(old.applied).toEqual(['/before']);
});
