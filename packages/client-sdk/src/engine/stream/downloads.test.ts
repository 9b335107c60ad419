import { create, fromBinary, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { AttachRequestSchema, AttachResponseSchema } from '@zkl/protocol/lean';
import { appendReply, ByteWriter } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { createClientOver } from '../../client/create-client-over.ts';
import type { Channel, ChannelStream, StreamListener } from '../../transport/channel/channel.ts';

const FUTURE_ZXID = 9n << 32n;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A server that welcomes streams, and otherwise sends only what the test passes to `send`. */
class SlowServer implements Channel {
  readonly aliveAtMs = Infinity;
  transferAtMs = -Infinity;
  closedStreams = 0;
  readonly unary = () => () => false;
  readonly probe = () => undefined;
  readonly close = () => undefined;
  #listener: StreamListener | undefined;

  openStream(_method: unknown, listener: StreamListener): ChannelStream {
    this.#listener = listener;
    const welcome = { layout: 1, clockMs: 1, header: { serverId: 1, leaderId: 1, epoch: 1 } };
    return {
      send: (bytes) => {
        if (fromBinary(AttachRequestSchema, bytes).hello) setImmediate(() => this.send({ welcome }));
        return true;
      },
      defer: (callback) => void setImmediate(callback),
      close: () => void (this.closedStreams += 1),
    };
  }

  send(response: MessageInitShape<typeof AttachResponseSchema>): void {
    this.#listener!.onMessage(toBinary(AttachResponseSchema, create(AttachResponseSchema, response)));
  }
}

/** Starts a client whose watch is downloading. */
async function start(download: 'snapshot' | 'events') {
  const server = new SlowServer();
  const client = createClientOver(() => server, { endpoints: ['127.0.0.1:1'], discover: false, logger: false });
  onTestFinished(() => client.close());
  const watch = client.watch('/data', { snapshot: download === 'snapshot' });
  void watch.forEach(() => undefined);
  await vi.advanceTimersByTimeAsync(50);
  const writer = new ByteWriter();
  appendReply({ kind: 'watching', zxid: { epoch: 1, counter: 1 } }, writer);
  server.send({ replies: writer.content() });
  if (download === 'events') server.transferAtMs = Infinity;

  const timeOut = async (options: { atLeast?: bigint } = {}): Promise<void> => {
    const failure = client.exists('/', { timeoutMs: 100, ...options }).catch((error: unknown) => error);
    await vi.advanceTimersByTimeAsync(500);
    expect(await failure).toMatchObject({ code: 'TIMEOUT' });
  };
  return { server, client, watch, timeOut };
}

it('replaces the stream of a call that timed out only after a snapshot has arrived', async () => {
  const { server, timeOut } = await start('snapshot');
  await timeOut({ atLeast: FUTURE_ZXID });
  expect(server.closedStreams).toBe(0);
  server.send({ events: [{ watchIds: [1], zxid: (1n << 32n) + 1n, snapshot: { first: true, last: true } }] });
  await vi.advanceTimersByTimeAsync(200);
  expect(server.closedStreams).toBe(1);
});

it.each([{}, { atLeast: (1n << 32n) + 1n }])(
  'replaces the stream of a call that timed out only after a transfer of events: %o',
  async (options) => {
    const { server, timeOut } = await start('events');
    await timeOut(options);
    expect(server.closedStreams).toBe(0);
    server.transferAtMs = -Infinity;
    await vi.advanceTimersByTimeAsync(200);
    expect(server.closedStreams).toBe(1);
  },
);

it('names the transfer that a call has timed out behind', async () => {
  const { client } = await start('events');
  const failure = client.exists('/', { timeoutMs: 100 }).then(() => '', String);
  await vi.advanceTimersByTimeAsync(500);
  expect(await failure).toContain('busy with a transfer');
});

it('does not let events keep a stream that a read at a future zxid blocks', async () => {
  const { server, timeOut } = await start('events');
  await timeOut({ atLeast: FUTURE_ZXID });
  expect(server.closedStreams).toBe(1);
});

it('is connected but not current during a long transfer', { tags: 'slow' }, async () => {
  const { client, watch } = await start('events');
  const onState = vi.fn<(state: string) => void>();
  client.onState(onState);
  expect(watch.isCurrent).toBe(true);
  await vi.advanceTimersByTimeAsync(17_000);
  expect([client.state, watch.isCurrent]).toEqual(['connected', false]);
  expect(onState).not.toHaveBeenCalledWith('suspended');
});
