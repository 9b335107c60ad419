/** The authorization and the limits that a call passes before it reaches its service. */
import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http2';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { create, toBinary } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { ClusterService, GetRequestSchema, grpcHealthV1, WatchService, ZnodeService } from '@zkl/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { CHARGES, ConnectionCharges } from '../../coordination/client-limits/connection-usage.ts';
import type { Amounts } from '../../coordination/client-limits/per-owner-accounting.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { testOwners } from '../../testing/test-owners.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { CallGate } from '../rpc/call-gate.ts';
import type { RpcCall } from '../rpc/call-context-values.ts';
import { STREAM_BYTES } from '../rpc/call-memory-accounting.ts';
import { PartialRequests } from '../rpc/partial-requests.ts';
import { UNGRANTED_BYTES_MAX } from '../rpc/request-decoding-limits.ts';
import type { CallAnswer } from '../rpc/rpc-call-dispatch.ts';
import { frameOf } from './grpc-body.ts';
import { GrpcEngine } from './grpc-engine.ts';

const GET = '/zkl.v1.ZnodeService/Get';
const REMOVE = '/zkl.v1.ClusterService/RemoveMembers';
const WATCH = '/zkl.v1.WatchService/Watch';
const HEALTH = '/grpc.health.v1.Health/Check';
const READ_BYTES_MAX = 4 * UNGRANTED_BYTES_MAX;
const REPLY_BYTES = 20_000;
const GZIP = { 'grpc-encoding': 'gzip' };

const messageOf = (bytes: number): Uint8Array =>
  toBinary(GetRequestSchema, create(GetRequestSchema, { path: '/'.repeat(bytes) }));
const requestOf = (bytes = 1): Buffer => frameOf(messageOf(bytes));
const gzipped = (bytes: number): Buffer => frameOf(gzipSync(messageOf(bytes))).fill(1, 0, 1);
const reader = (): Permit => permitFor('/', 'read').permit;

/** The server's end of an HTTP/2 stream. It stays open until it is destroyed. */
class Stream extends Duplex {
  readonly session: object;
  readonly #status = Promise.withResolvers<number>();
  /** The gRPC status of a refusal, or 0 once a response has begun. */
  readonly status = this.#status.promise;
  isReset = false;

  constructor(session: object) {
    super({ autoDestroy: false, read() {}, write: (_chunk, _encoding, done) => done() });
    this.session = session;
  }

  respond(headers: OutgoingHttpHeaders): void {
    this.#status.resolve(Number(headers['grpc-status'] ?? 0));
  }

  close(): void {
    this.isReset = true;
  }
}

/** An engine whose services check no rights, and one connection whose calls have `permit`. */
function open(permit?: Permit | Promise<Permit>, max: Partial<Amounts> = {}) {
  const { table, ownerAt } = testOwners({ memoryBytes: 1 << 20, bufferedBytes: 1 << 30, ...max });
  const remoteAddress = '127.0.0.1';
  const session = { socket: { remoteAddress, [CHARGES]: new ConnectionCharges(ownerAt(remoteAddress), () => {}) } };
  const partialRequests = new PartialRequests({ bytesMax: 1 << 20, timeoutMs: 600_000 });
  const gate = new CallGate({
    accessControl: { isActive: permit !== undefined, ofRequest: () => permit, ofConnection: () => permit } as never,
    spans: undefined,
    partialRequests,
    readMaxBytes: READ_BYTES_MAX,
    expandedBytesMax: 1 << 20,
  });
  const problemOfOrigin = (origin: string) => (origin === 'https://own.example' ? undefined : 'a foreign page');
  const engine = new GrpcEngine(gate, { problemOfOrigin }, silentLogger);
  const served = vi.fn<(request: unknown, call?: RpcCall) => object>(() => ({ data: new Uint8Array(REPLY_BYTES) }));
  const router = engine.alongside({ service() {} });
  router.service(ZnodeService, { get: served } as never);
  router.service(ClusterService, { removeMembers: served } as never);
  router.service(grpcHealthV1.Health, { check: served } as never);
  router.service(WatchService, { watch: served } as never);
  engine.addStream(WATCH, (stream) => {
    served(undefined);
    stream.open({ onMessage() {}, onEnd() {}, onWritable() {}, onClose() {} });
  });

  /** Without `body`, the request stays incomplete. */
  const start = (path: string, body?: Buffer, more: IncomingHttpHeaders = {}) => {
    const stream = new Stream(session);
    onTestFinished(() => void stream.destroy());
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', ...more };
    const isTaken = engine.take(stream as never, headers);
    if (body !== undefined) for (const chunk of [body, null]) stream.push(chunk);
    return Object.assign(stream, { isTaken });
  };
  const direct = (path: string, bytes: number) =>
    new Promise<CallAnswer>((done) => void engine.call(path, messageOf(bytes), undefined, done));
  return { engine, gate, start, direct, served, partialRequests, charged: table.total };
}

it.each<[string, string, Buffer, IncomingHttpHeaders, number]>([
  ['is allowed', GET, requestOf(), {}, 0],
  ['lacks a right', REMOVE, requestOf(), {}, Code.PermissionDenied],
  ['is large', GET, requestOf(READ_BYTES_MAX - 10), {}, 0],
  ['is too large', GET, requestOf(READ_BYTES_MAX), {}, Code.ResourceExhausted],
  ['is too large for a method without a grant', HEALTH, requestOf(UNGRANTED_BYTES_MAX), {}, Code.ResourceExhausted],
  ['is compressed', GET, gzipped(READ_BYTES_MAX - 10), GZIP, 0],
  ['expands beyond the limit', GET, gzipped(READ_BYTES_MAX), GZIP, Code.ResourceExhausted],
  ['has an unknown encoding', GET, requestOf(), { 'grpc-encoding': 'lzma' }, Code.Unimplemented],
  ['has an invalid deadline', GET, requestOf(), { 'grpc-timeout': 'soon' }, Code.Internal],
  ['has no time left', GET, requestOf(), { 'grpc-timeout': '0m' }, Code.DeadlineExceeded],
  ['has two messages', GET, Buffer.concat([requestOf(), requestOf()]), {}, Code.Unimplemented],
  ['has three messages', GET, Buffer.concat([requestOf(), requestOf(), requestOf()]), {}, Code.Unimplemented],
  ['has a truncated second message', GET, Buffer.concat([requestOf(), Buffer.alloc(1)]), {}, Code.Internal],
  ['names no method', '/zkl.v1.ZnodeService/Other', requestOf(), {}, Code.Unimplemented],
])('a call that %s is served or refused accordingly', async (_name, path, body, headers, status) => {
  const { start, served, partialRequests } = open(reader());
  expect(await start(path, body, headers).status).toBe(status);
  await nextTurn();
  expect([served.mock.calls.length, partialRequests.size]).toEqual([status === 0 ? 1 : 0, 0]);
});

it('neither awaits a large body of a refused call, nor decompresses one', async () => {
  const { start, gate } = open(reader());
  const decompressorOf = vi.spyOn(gate, 'decompressorOf');
  const upload = start(REMOVE);
  upload.push(requestOf(UNGRANTED_BYTES_MAX).subarray(0, 100));
  expect(await upload.status).toBe(Code.PermissionDenied);
  await nextTurn();
  expect(upload.isReset).toBe(true);
  expect(await start(REMOVE, gzipped(1), GZIP).status).toBe(Code.PermissionDenied);
  expect(decompressorOf).not.toHaveBeenCalled();
});

it('applies the same rights and size limits to the calls of a direct connection', async () => {
  const { direct, served } = open(reader());
  const refused = [
    direct(REMOVE, 1),
    direct(GET, READ_BYTES_MAX),
    direct(HEALTH, UNGRANTED_BYTES_MAX),
    direct(WATCH, 1),
  ];
  for (const answer of refused) expect((await answer).kind).not.toBe('answer');
  expect(served).not.toHaveBeenCalled();
  expect((await direct(GET, READ_BYTES_MAX - 10)).kind).toBe('answer');
});

it("tells the service the client's address, by which the limits count", async () => {
  const { engine, start, served } = open();
  await start(GET, requestOf()).status;
  await new Promise((done) => void engine.call(GET, messageOf(1), undefined, done, undefined, '127.0.0.2'));
  expect(served.mock.calls.map(([, call]) => call!.address)).toEqual(['127.0.0.1', '127.0.0.2']);
});

it('authorizes a stream of another transport', () => {
  const { engine } = open(reader());
  const [attach, end] = [vi.fn<() => void>(), vi.fn<(error: unknown) => void>()];
  engine.addStream(REMOVE, attach);
  engine.stream(REMOVE, { open() {}, end } as never);
  expect([attach.mock.calls, end.mock.calls]).toMatchObject([[], [[{ code: Code.PermissionDenied }]]]);
});

it('leaves the calls of foreign web pages, and other requests, to the HTTP handler', () => {
  const { start } = open();
  const others = [{ origin: 'https://other.example' }, { ':method': 'GET' }, { 'content-type': 'application/json' }];
  expect(others.map((headers) => start(GET, undefined, headers).isTaken)).toEqual([false, false, false]);
  expect(start(GET, undefined, { origin: 'https://own.example' }).isTaken).toBe(true);
});

it('refuses a stream beyond the memory for streams, but no unary call', async () => {
  const { start, served } = open(undefined, { memoryBytes: STREAM_BYTES });
  expect([await start(WATCH).status, await start(WATCH).status]).toEqual([0, Code.ResourceExhausted]);
  expect(served).toHaveBeenCalledOnce();
  expect(await start(GET, requestOf()).status).toBe(0);
});

it('charges a reply until its stream closes, and cancels the call then', async () => {
  const { start, served, charged } = open();
  const stream = start(GET, requestOf());
  await stream.status;
  expect(charged.bufferedBytes).toBeGreaterThan(STREAM_BYTES + REPLY_BYTES);
  stream.destroy();
  await nextTurn();
  expect([charged.bufferedBytes, served.mock.calls[0]![1]!.signal.aborted]).toEqual([0, true]);
});

it.each(['answers', 'fails'])('sends nothing if a service %s after its stream has failed', async (outcome) => {
  const { start, served } = open();
  const reply = Promise.withResolvers<object>();
  served.mockReturnValue(reply.promise);
  const stream = start(GET, requestOf());
  const respond = vi.spyOn(stream, 'respond');
  await nextTurn();
  stream.destroy(new Error('reset by the client'));
  if (outcome === 'answers') reply.resolve({});
  else reply.reject(new ConnectError('refused'));
  await nextTurn();
  expect([served.mock.calls.length, respond.mock.calls.length]).toEqual([1, 0]);
});

it.each([
  [new ConnectError('refused', Code.PermissionDenied), Code.PermissionDenied],
  [new Error('a defect'), Code.Internal],
])('reports the error %s of a service', async (error, status) => {
  const { start, served } = open();
  served.mockRejectedValue(error);
  expect(await start(GET, requestOf()).status).toBe(status);
});

it('counts an incomplete request until its stream closes', async () => {
  const { start, partialRequests } = open();
  const stream = start(GET);
  expect(partialRequests.size).toBe(1);
  stream.destroy();
  await nextTurn();
  expect(partialRequests.size).toBe(0);
});

it('holds back a large read while the earlier replies are unsent, and then repeats it', async () => {
  const { start, served, charged } = open();
  served.mockReturnValueOnce({ data: new Uint8Array(16 << 20) });
  const first = start(GET, requestOf());
  await first.status;
  const before = charged.bufferedBytes;
  const second = start(GET, requestOf(100));
  await nextTurn();
  expect(charged.bufferedBytes - before).toBe(STREAM_BYTES + messageOf(100).byteLength);
  first.destroy();
  expect([await second.status, served.mock.calls.length]).toEqual([0, 3]);
});

it.each([false, true])('charges a call while its JWT is verified (closed meanwhile: %s)', async (isClosed) => {
  const verified = Promise.withResolvers<Permit>();
  const { start, gate, charged } = open(verified.promise);
  const counted = vi.spyOn(gate.ungrantedCalls, 'addIfStranger');
  const stream = start(GET);
  expect(charged.bufferedBytes).toBe(STREAM_BYTES);
  if (isClosed) stream.destroy();
  await nextTurn();
  verified.resolve(reader());
  await nextTurn();
  expect([charged.bufferedBytes, counted.mock.calls.length]).toEqual(isClosed ? [0, 0] : [STREAM_BYTES, 1]);
});

it('does not serve a call that is reset just as its JWT has been verified', async () => {
  const verified = Promise.withResolvers<Permit>();
  const { start, served } = open(verified.promise);
  Object.defineProperty(start(WATCH), 'closed', { value: true });
  verified.resolve(reader());
  await nextTurn();
  expect(served).not.toHaveBeenCalled();
});

it('does not serve a call that the limit on callers without a grant has reset', () => {
  const { start, gate, served } = open(reader());
  vi.spyOn(gate.ungrantedCalls, 'addIfStranger').mockReturnValue(false);
  start(WATCH);
  expect(served).not.toHaveBeenCalled();
});

it('gives each caller one decompressor of its own', () => {
  const { gate } = open();
  const [one, other] = [reader(), reader()];
  expect(gate.decompressorOf(one)).toBe(gate.decompressorOf(one));
  expect(gate.decompressorOf(one)).not.toBe(gate.decompressorOf(other));
});

it('passes a deadline on to the service, unless no timer can reach it', async () => {
  const { start, served } = open();
  for (const timeout of ['1H', '99999999H']) await start(GET, requestOf(), { 'grpc-timeout': timeout }).status;
  const [near, far] = served.mock.calls.map(([, call]) => call!.timeoutMs());
  expect([Math.ceil(near! / 3_600_000), far]).toEqual([1, undefined]);
});
