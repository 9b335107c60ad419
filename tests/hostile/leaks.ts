/** What a buggy client does, by each protocol. Each is the caller `app`, and has a fixed size. */
import { connect as connectHttp2, type ClientHttp2Stream } from 'node:http2';
import { connect } from 'node:net';
import { create, toBinary, toJsonString, type DescMethod, type MessageInitShape } from '@bufbuild/protobuf';
import { AuthService, Consistency, SessionService, WatchScope, WatchService, ZnodeService } from '@zkl/protocol';
import { appendOperation, ByteWriter, CALL_MAGIC, encodeCallStart, ZXID_ZERO } from '@zkl/wire';
import { requests as r } from '@zkl/zookeeper/testing';
import { tokenOf } from '../auth/support.ts';
import { messageFrame, pathOf } from '../server/raw-client.ts';
import type { Cleanup } from '../support/cleanup.ts';
import { openSession } from '../zookeeper/harness.ts';
import { message } from './http2-frames.ts';

/** The tests store a value of 1 MB here. */
export const LARGE = '/top/app/large';

/** Resolves when everything is sent. The connections stay open until `cleanup` runs. */
export type Leak = (cleanup: Cleanup, port: number) => Promise<unknown>;

interface Call {
  readonly method: DescMethod;
  readonly binary: Uint8Array;
  readonly json: Uint8Array;
}

function callOf<Method extends DescMethod>(method: Method, fields: MessageInitShape<Method['input']>): Call {
  const request = create(method.input, fields);
  return { method, binary: toBinary(method.input, request), json: Buffer.from(toJsonString(method.input, request)) };
}

const reads = new ByteWriter();
for (let count = 0; count < 8; count++) {
  appendOperation({ kind: 'read', query: { kind: 'get', path: LARGE }, linearizable: false }, reads);
}
const hello = { layout: 1 };
const ATTACH = callOf(SessionService.method.attach, { hello });
const WATCH = callOf(WatchService.method.watch, { path: '/top/app', scope: WatchScope.NODE });
const GET = callOf(ZnodeService.method.get, { path: LARGE, read: { consistency: Consistency.LOCAL } });
const READS = callOf(SessionService.method.exchange, { hello, operations: reads.content(), stay: true });

/** Makes `calls` calls on each connection, and reads at most the start of each response. */
function overHttp2(contentType: string, { method, binary, json }: Call, connections: number, calls: number): Leak {
  const payload = contentType.endsWith('json') ? json : binary;
  const body = contentType === 'application/json' ? payload : message(payload);
  const headers = { ':method': 'POST', ':path': pathOf(method), 'content-type': contentType };
  const started = (stream: ClientHttp2Stream): Promise<unknown> =>
    new Promise((resolve) => {
      stream.on('response', resolve).on('close', resolve).on('error', resolve).write(body);
      if (method.methodKind !== 'bidi_streaming') stream.end();
    });
  return async (cleanup, port) => {
    for (let opened = 0; opened < connections; opened++) {
      const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSessionMemory: 1_000 }).on('error', ignore);
      cleanup.add(() => session.destroy());
      for (let sent = 0; sent < calls && !session.closed && !session.destroyed; sent += 20) {
        const request = () => session.request({ ...headers, authorization: `Bearer ${tokenOf('app')}` });
        await Promise.all(Array.from({ length: Math.min(calls, 20) }, () => started(request())));
      }
    }
  };
}

/** The same over zkl's own protocol, with sockets that never read. */
function direct(call: Call, connections: number, calls: number): Leak {
  const framesOf = ({ method, binary }: Call, id: number): Uint8Array[] => [
    encodeCallStart({ id, timeoutMs: undefined, path: pathOf(method) }),
    messageFrame(binary),
  ];
  const bytes = Buffer.concat([
    CALL_MAGIC,
    ...framesOf(callOf(AuthService.method.authenticate, { token: tokenOf('app') }), 1),
    ...Array.from({ length: calls }, (_, at) => framesOf(call, at + 2)).flat(),
  ]);
  return async (cleanup, port) => {
    for (let opened = 0; opened < connections; opened++) {
      const socket = connect(port, '127.0.0.1').on('error', ignore).pause();
      cleanup.add(() => void socket.destroy());
      await new Promise((resolve) => socket.write(bytes, resolve));
    }
  };
}

async function zookeeperClient(cleanup: Cleanup, port: number): ReturnType<typeof openSession> {
  const opened = await openSession(cleanup, `127.0.0.1:${port}`, { timeoutMs: 120_000 });
  await opened.client.call(r.auth('digest', `app:${tokenOf('app')}`));
  return opened;
}

const zookeeperWatches: Leak = async (cleanup, port) => {
  const { client } = await zookeeperClient(cleanup, port);
  for (let batch = 0; batch < 100 && !client.isClosed; batch++) {
    const exists = Array.from({ length: 10_000 }, (_, at) => `/top/app/jobs/${batch}/${at}/result-that-never-comes`);
    await client.send(r.setWatches(ZXID_ZERO, { exists }));
  }
};

const zookeeperUnread: Leak = async (cleanup, port) => {
  for (let opened = 0; opened < 60; opened++) {
    const { client, socket } = await zookeeperClient(cleanup, port);
    socket.pause();
    for (let count = 0; count < 20; count++) void client.send(r.getData(LARGE));
  }
};

function ignore(): void {
  // The server may close these connections.
}

/** Each would take more than the memory budget of a server with a heap of 128 MiB. */
export const LEAKS: readonly (readonly [name: string, limit: 'memoryBytes' | 'bufferedBytes', leak: Leak])[] = [
  ['Connect streams', 'memoryBytes', overHttp2('application/connect+json', ATTACH, 3, 800)],
  ['gRPC-Web watches', 'memoryBytes', overHttp2('application/grpc-web+proto', WATCH, 3, 800)],
  ['gRPC streams', 'memoryBytes', overHttp2('application/grpc', ATTACH, 8, 1_000)],
  ['gRPC watches', 'memoryBytes', overHttp2('application/grpc', WATCH, 8, 1_000)],
  ['direct streams', 'memoryBytes', direct(ATTACH, 20, 1_000)],
  ['direct watches', 'memoryBytes', direct(WATCH, 20, 1_000)],
  ['ZooKeeper watches', 'memoryBytes', zookeeperWatches],
  ['unread JSON responses', 'bufferedBytes', overHttp2('application/json', GET, 3, 20)],
  // Beyond 16 MiB on one connection, the server would not start the next response.
  ['unread gRPC responses', 'bufferedBytes', overHttp2('application/grpc', GET, 20, 15)],
  ['unread Connect streams', 'bufferedBytes', overHttp2('application/connect+proto', READS, 4, 20)],
  ['unread gRPC streams', 'bufferedBytes', overHttp2('application/grpc', READS, 8, 20)],
  ['unread direct responses', 'bufferedBytes', direct(GET, 15, 20)],
  ['unread direct streams', 'bufferedBytes', direct(READS, 100, 4)],
  ['unread ZooKeeper responses', 'bufferedBytes', zookeeperUnread],
];
