import { create as createMessage, fromBinary, toBinary } from '@bufbuild/protobuf';
import { WatchRequestSchema, WatchResponseSchema } from '@zkl/protocol';
import { FRAME_HEAD_BYTES } from '@zkl/wire';
import { expect, it, onTestFinished, vi } from 'vitest';
import { DeliveryQueue, type DeliveryLimits } from '../../coordination/watch/delivery-queue.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { TestTree, turns } from '../../testing/test-tree.ts';
import { SHARED_BYTES_MIN } from '../rpc/watch-event-frames.ts';
import type { RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.ts';
import { WatchCallOutput } from './watch-call-output.ts';
import { serveWatch } from './watch-rpc.ts';

function* messagesOf(frames: Uint8Array): Generator<string> {
  for (let rest = Buffer.from(frames); rest.length > 0;) {
    const end = FRAME_HEAD_BYTES + rest.readUInt32BE(1);
    const { events, snapshot } = fromBinary(WatchResponseSchema, rest.subarray(FRAME_HEAD_BYTES, end)).batch!;
    yield snapshot ? 'snapshot' : events.map(({ path }) => path).join(' ') || 'progress';
    rest = rest.subarray(end);
  }
}

/** Opens two calls that watch everything. A turn serves one of them. */
function start(limits: Partial<DeliveryLimits> = {}, withSnapshot = false) {
  const tree = new TestTree();
  const delivery = new DeliveryQueue({ turnBytes: 1, ...limits });
  const open = () => {
    const received: string[] = [];
    const rpc = {
      writable: true,
      send: (frames: Uint8Array) => received.push(...messagesOf(frames)),
      end: () => received.push('error'),
    };
    const call = { onWritable: () => tree.hub.onWritable(watcher), leaderId: () => 1, pacesWriters: () => true };
    const output = new WatchCallOutput(rpc as unknown as RpcStream, delivery, call);
    const watcher = tree.watch(output, 'subtree', '/', { withData: true, withSnapshot });
    onTestFinished(() => tree.hub.remove(watcher));
    return { output, watcher, received };
  };
  const create = (path: string): void => {
    tree.create(path);
    tree.hub.pump();
  };
  return { tree, create, first: open(), second: open() };
}

it('a call waits for its turn, and then gets small and large batches in order', async () => {
  const { tree, first, second } = start();
  for (const path of ['/a', '/b', '/large', '/c'])
    tree.create(path, path === '/large' ? 'x'.repeat(SHARED_BYTES_MIN) : '');
  tree.hub.pump();
  expect([first.received, second.received]).toEqual([['/a', '/b', '/large', '/c'], []]);
  await turns();
  expect(second.received).toEqual(first.received);
});

it('neither a progress notification nor an error overtakes the events that wait', () => {
  const { tree, create, second } = start();
  create('/a');
  second.output.progress(second.watcher, tree.zxid);
  second.output.fail(second.watcher, 'NO_AUTH');
  expect(second.received).toEqual(['/a', 'progress', 'error']);
});

it('a snapshot is sent although no event follows it', async () => {
  const { first, second } = start({}, true);
  await turns();
  expect([first.received[0], second.received[0]]).toEqual(['snapshot', 'snapshot']);
});

it('a waiting call takes a limited amount of events, and catches up with the rest', async () => {
  const { create, second } = start({ waitingBytesMax: 1 });
  for (const path of ['/a', '/b', '/c']) create(path);
  expect(second.output.writable).toBe(false);
  await turns();
  expect(second.received).toEqual(['/a', '/b', '/c']);
});

it('a client that does not read gets its events when it reads again', async () => {
  const server = new TestCoordination().become('leading');
  await turns();
  const frames: Uint8Array[] = [];
  let events!: RpcStreamEvents;
  const rpc = { writable: true, open: (opened: RpcStreamEvents) => (events = opened), send: frames.push.bind(frames) };
  const { owners, coordination } = server;
  const unary = { closedToWatch: () => undefined, header: () => ({}), state: { appliedZxid: undefined }, owners };
  serveWatch(rpc as never, unary as never, coordination.streams, new AbortController().signal, undefined);
  onTestFinished(() => events.onClose(false));
  events.onWritable();
  events.onMessage(toBinary(WatchRequestSchema, createMessage(WatchRequestSchema, { path: '/a', scope: 1 })));
  frames.length = 0;
  rpc.writable = false;
  server.create('/a');
  await turns();
  expect(frames).toEqual([]);
  rpc.writable = true;
  events.onWritable();
  await turns();
  expect([...messagesOf(Buffer.concat(frames))]).toContain('/a');
});

it('a transport that can send a large batch without a copy gets it as it is', () => {
  const batch = { body: new Uint8Array(SHARED_BYTES_MIN) };
  const rpc = { send: vi.fn(), sendBatch: vi.fn() };
  const output = new WatchCallOutput(rpc as never, new DeliveryQueue(), { pacesWriters: () => true } as never);
  output.events({ id: 1 } as never, { batches: [batch], bytes: SHARED_BYTES_MIN } as never);
  expect([rpc.send.mock.calls, rpc.sendBatch.mock.calls.length]).toEqual([[], 1]);
});
