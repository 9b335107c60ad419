// Tests input that is cheap to send and costly to keep, from a client with at most `read` access.
// Each input has a fixed size, and the server must keep serving within a small heap.
import { connect, type Socket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { create, toBinary } from '@bufbuild/protobuf';
import { createClient } from '@connectrpc/connect';
import { Consistency, MultiReadRequestSchema, RegisterService } from '@zkl/protocol';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { fileWith, POLICY, tokenOf, transportOf } from '../auth/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { NODE_ARGS, ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import * as h2 from './http2-frames.ts';

const HEAP_FLAG = '--max-old-space-size=128';

const cleanup = new Cleanup();
const sockets: Socket[] = [];
let server: ServerProcess;
let port = 0;

beforeAll(async () => {
  const files = [
    '--data-folder',
    await temporaryDirectory(cleanup),
    '--auth-policy-file',
    await fileWith(cleanup, POLICY),
  ];
  const options = ['--port', '0', '--log-format', 'json', '--limits-request-bytes-in-flight-max', String(32 << 20)];
  server = new ServerProcess(cleanup, [process.execPath, HEAP_FLAG, ...NODE_ARGS, ...files, ...options]);
  port = Number((await server.event('serving')).address?.split(':').at(-1));
});
afterEach(() => sockets.splice(0).forEach((socket) => socket.destroy()));
afterAll(() => cleanup[Symbol.asyncDispose]());

/** Sends the bytes on a new connection, which stays open until the test ends. */
function send(...pieces: Buffer[]): { readonly socket: Socket; received: string } {
  const connection = { socket: connect(port, '127.0.0.1'), received: '' };
  sockets.push(connection.socket);
  connection.socket.on('error', () => undefined);
  connection.socket.on('data', (chunk: Buffer) => (connection.received += chunk.toString('latin1')));
  connection.socket.write(Buffer.concat(pieces));
  return connection;
}

/** Resolves once the server has read all frames or closed the connection. */
async function sendFrames(...frames: Buffer[]): Promise<{ readonly received: string }> {
  const connection = send(h2.OPENING, ...frames, h2.frame(h2.PING, 0, 0, Buffer.from('all read')));
  await until('the frames to be read', () => connection.socket.closed || connection.received.includes('all read'));
  return connection;
}

async function expectServing(): Promise<void> {
  const register = createClient(RegisterService, transportOf(cleanup, port, 'gRPC', tokenOf('ops')));
  await register.write({ value: Buffer.of(1) });
  expect(server.stdout).not.toMatch(/"event":"(?:defect|failed)"/);
}

/** A request on each of `count` streams. Its body announces 2 MiB, and has one byte per frame. */
function byteByByte(count: number, headers: Buffer, bytes: number): Buffer[] {
  return Array.from({ length: count }, (_, at) => 2 * at + 1).flatMap((stream) => [
    h2.frame(h2.HEADERS, h2.END_HEADERS, stream, headers),
    h2.frame(h2.DATA, 0, stream, Buffer.of(0, 0, 0x20, 0, 0)),
    Buffer.alloc(10 * bytes, h2.frame(h2.DATA, 0, stream, Buffer.of(1))),
  ]);
}

/** The same complete request on each of `count` streams. */
function requests(count: number, headers: Buffer, body: Buffer): Buffer[] {
  return Array.from({ length: count }, (_, at) => 2 * at + 1).flatMap((stream) => [
    h2.frame(h2.HEADERS, h2.END_HEADERS, stream, headers),
    h2.frame(h2.DATA, h2.END_STREAM, stream, body),
  ]);
}

it.each([
  ['ZnodeService/MultiRead', 'application/grpc'],
  ['SessionService/Attach', 'application/grpc'],
])('the server survives a body in one-byte frames to %s', async (method, contentType) => {
  await sendFrames(...byteByByte(2, h2.grpcHeaders(`/zkl.v1.${method}`, contentType, tokenOf('reader')), 700_000));
  await expectServing();
});

it('the server survives one-byte frames on streams that it does not read', async () => {
  // A flow-control window of 0 keeps the refusal from being sent, and so the stream open.
  const noWindow = h2.frame(h2.SETTINGS, 0, 0, Buffer.of(0, 4, 0, 0, 0, 0));
  await sendFrames(noWindow, ...byteByByte(3, h2.grpcHeaders('/metrics'), 700_000));
  await expectServing();
});

it('the server survives thousands of gRPC health watches from a client without a grant', async () => {
  const watches = requests(1_000, h2.grpcHeaders('/grpc.health.v1.Health/Watch'), h2.message(Buffer.alloc(0)));
  await Promise.all(Array.from({ length: 4 }, () => sendFrames(...watches)));
  await expectServing();
});

it('the server survives pipelined HTTP/1.1 requests behind one that never ends', async () => {
  const head = 'POST /grpc.health.v1.Health/Watch HTTP/1.1\r\nhost: a\r\ncontent-type: application/connect+proto';
  const watch = `${head}\r\ncontent-length: 5\r\n\r\n\0\0\0\0\0`;
  const connections = Array.from({ length: 20 }, () => send(Buffer.from(watch.repeat(400))));
  await until('the connections to close', () => connections.every(({ socket }) => socket.closed));
  await expectServing();
});

it.each([
  ['many reads', Array.from({ length: 1_024 }, () => '/'), 600],
  ['a long path', ['/'.repeat(5_000_000)], 40],
])('the server survives compressed multi-reads of %s that wait for a future zxid', async (_name, paths, count) => {
  const request = create(MultiReadRequestSchema, {
    reads: paths.map((path) => ({ kind: { case: 'get' as const, value: { path } } })),
    read: { consistency: Consistency.LOCAL, atLeastZxid: 1n << 60n },
  });
  const headers = Buffer.concat([
    h2.grpcHeaders('/zkl.v1.ZnodeService/MultiRead', 'application/proto', tokenOf('reader')),
    h2.literal('content-encoding', 'gzip'),
  ]);
  const window = h2.frame(h2.WINDOW_UPDATE, 0, 0, Buffer.of(1, 0, 0, 0));
  const connection = await sendFrames(
    window,
    ...requests(count, headers, gzipSync(toBinary(MultiReadRequestSchema, request))),
  );
  const refusals = (): number => connection.received.match(/THROTTLED: |NOT_SYNCED: /g)?.length ?? 0;
  await until('most calls to be refused', () => refusals() > 0.8 * count || server.stderr !== '');
  await expectServing();
});
