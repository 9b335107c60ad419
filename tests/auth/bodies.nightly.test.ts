// Tests how much of a request a server reads before and after it has authorized the caller.
import { gzipSync } from 'node:zlib';
import { createClient } from '@connectrpc/connect';
import { createAsyncIterable } from '@connectrpc/connect/protocol';
import {
  ChangeType,
  grpcHealthV1,
  grpcReflectionV1,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
} from '@zkl/protocol';
import { CLASS_SYNC, encodeCallStart, FRAME_MESSAGE } from '@zkl/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { pathOf } from '../server/raw-client.ts';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { frameTransport } from './frame-transport.ts';
import { codeOf, exchange, startGuarded, tokenOf, WAYS, type Guarded } from './support.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const steps = Array.from({ length: 70_000 }, () => ({}));

describe.each(WAYS)('request limits over %s', (way) => {
  it('a request to a method that needs no grant may be only a few KiB in size', async () => {
    const health = createClient(grpcHealthV1.Health, guarded.as('ops', way));
    expect(await codeOf(health.check({ service: 'x'.repeat(17_000) }))).toBe('MESSAGE_TOO_LARGE');
  });

  it("the server checks the grant before it counts a transaction's operations", async () => {
    const transact = (name: string) =>
      codeOf(createClient(ZnodeService, guarded.as(name, way)).transact({ then: steps }));
    expect([await transact('anyone'), await transact('reader')]).toEqual(['NO_AUTH', 'MESSAGE_TOO_LARGE']);
  });

  it('one message may hold all the watches that a client can resume', async () => {
    const watches = Array.from(
      { length: 10_000 },
      (_, at) => ({ kind: 'watch', watch: { id: at + 1, path: `/top/${at}`, scope: 'node' } }) as const,
    );
    const replies = await exchange(guarded.as('reader', way), [...watches, { kind: 'sync' }]);
    expect(replies.filter(({ kind }) => kind === 'watching')).toHaveLength(10_000);
  });

  it('a message with too many operations is rejected without executing any', async () => {
    const request = { hello: { layout: 1 }, operations: Buffer.alloc(160_000, Buffer.of(1, CLASS_SYNC)) };
    const ends = [];
    for await (const { replies, goodbye } of createClient(SessionService, guarded.as('reader', way)).exchange(request))
      ends.push(goodbye?.code ?? replies.length);
    expect(ends).toEqual([0, 'MESSAGE_TOO_LARGE']);
  });
});

it('the server rejects oversized watch and reflection requests', async () => {
  const first = (responses: AsyncIterable<unknown>) => codeOf(responses[Symbol.asyncIterator]().next());
  const watch = { path: '/', scope: WatchScope.NODE, types: Array.from({ length: 65 }, () => ChangeType.SET) };
  expect(await first(createClient(WatchService, guarded.as('reader')).watch(watch))).toBe('BAD_ARGUMENTS');
  const reflection = createClient(grpcReflectionV1.ServerReflection, guarded.as('reader'));
  const requests = createAsyncIterable([{ host: 'x'.repeat(17_000) }]);
  expect(await first(reflection.serverReflectionInfo(requests))).toBe('MESSAGE_TOO_LARGE');
});

it('queued operations count towards the limit on request bytes in flight', async () => {
  const stream = await StreamClient.open(guarded.as('reader'));
  const atLeast = { epoch: 1_000, counter: 1 };
  const waiting = { kind: 'read', query: { kind: 'get', path: '/' }, linearizable: false, atLeast } as const;
  stream.operate(...Array.from({ length: 1_000 }, () => waiting));
  const bytesInFlight = async () => Number(/^zkl_request_bytes_in_flight\S* (\d+)/m.exec(await guarded.metrics())?.[1]);
  expect(await until('the operations to be queued', async () => (await bytesInFlight()) || undefined)).toBeGreaterThan(
    500_000,
  );
  stream.kill();
  await exchange(
    guarded.as('reader'),
    Array.from({ length: 1_000 }, () => ({ kind: 'sync' })),
  );
  await until('the bytes to be released', async () => (await bytesInFlight()) === 0);
});

it('size limits also apply to a compressed message in a body, an envelope or a query string', async () => {
  const message = gzipSync(Buffer.alloc(200_000, Buffer.of(0x0a, 0)));
  const envelope = Buffer.concat([Buffer.of(1, 0, 0, message.length >> 8, message.length & 0xff), message]);
  const requests: [query: string, headers: Record<string, string>, body?: Buffer<ArrayBuffer>][] = [
    ['', { 'content-type': 'application/proto', 'content-encoding': 'gzip' }, Buffer.from(message)],
    ['', { 'content-type': 'application/grpc-web', 'grpc-encoding': 'gzip' }, envelope],
    [`?encoding=proto&compression=gzip&base64=1&message=${message.toString('base64url')}`, {}],
  ];
  const callers = { NO_AUTH: {}, MESSAGE_TOO_LARGE: { authorization: `Bearer ${tokenOf('reader')}` } };
  for (const [query, headers, body] of requests) {
    for (const [code, credentials] of Object.entries(callers)) {
      const url = `${guarded.baseUrl}${pathOf(ZnodeService.method.multiRead)}${query}`;
      const response = await fetch(url, {
        headers: { ...headers, ...credentials },
        ...(body && { method: 'POST', body }),
      });
      expect(await response.text()).toContain(`${code}: `);
    }
  }
});

it('the server closes the connection of a client without a grant before a large frame is complete', async () => {
  const { raw } = frameTransport(cleanup, guarded.server.address.port);
  const start = encodeCallStart({ id: 1, timeoutMs: undefined, path: pathOf(ZnodeService.method.set) });
  raw.say(start, Buffer.of(FRAME_MESSAGE, 0, 0x10, 0, 0), Buffer.alloc(20_000));
  await until('the end of the connection', () => raw.closed);
  expect(raw.ends[0]?.refusal?.message).toMatch(/^NO_AUTH/);
});
