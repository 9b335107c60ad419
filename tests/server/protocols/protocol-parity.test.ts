import { createClient, ConnectError, type Client, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { ErrorDetailSchema, Outcome, ZnodeService, type ErrorDetail, type ReadResult } from '@zkl/protocol';
import type { Command, Query, Reply } from '@zkl/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { connectTo } from '../clients.ts';
import { StreamClient } from '../stream-client.ts';

const VALUE_BYTES_MAX = 20_000;

const cleanup = new Cleanup();
let baseUrl = '';
beforeAll(async () => {
  ({ baseUrl } = await startServer(cleanup, { limits: { valueBytesMax: VALUE_BYTES_MAX } }));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

/**
 * One call, as a session stream operation and as a unary RPC. Paths are relative to a given root.
 */
interface Call {
  readonly name: string;
  readonly stream: (root: string) => { readonly write: Command } | { readonly read: Query };
  readonly unary: (client: Client<typeof ZnodeService>, root: string) => Promise<unknown>;
}

const text = (length: number): Uint8Array => new Uint8Array(length).fill(97);

function creating(name: string, path: string, data: Uint8Array | null = null): Call {
  return {
    name,
    stream: (root) => ({ write: { kind: 'create', path: root + path, data, mode: 'persistent' } }),
    unary: (client, root) => client.create({ path: root + path, ...(data && { data }) }),
  };
}

function setting(name: string, path: string, data: Uint8Array, expectedVersion: number): Call {
  return {
    name,
    stream: (root) => ({ write: { kind: 'set', path: root + path, data, expectedVersion } }),
    unary: (client, root) => client.set({ path: root + path, data, expectedVersion }),
  };
}

function deleting(name: string, path: string, expectedVersion = -1): Call {
  return {
    name,
    stream: (root) => ({ write: { kind: 'delete', path: root + path, expectedVersion } }),
    unary: (client, root) => client.delete({ path: root + path, expectedVersion }),
  };
}

function reading(kind: 'get' | 'exists' | 'count', path: string): Call {
  return {
    name: `${kind} ${path.slice(0, 20)}`,
    stream: (root) => ({ read: { kind, path: root + path } }),
    unary: (client, root) => client[kind]({ path: root + path }),
  };
}

function listing(path: string, pageSize: number, startAfter = ''): Call {
  const page = { pageSize, startAfter, withStat: false, withData: true };
  return {
    name: `children of ${path}, ${pageSize} after ${startAfter}`,
    stream: (root) => ({ read: { kind: 'children', path: root + path, ...page } }),
    unary: (client, root) => client.listChildren({ path: root + path, ...page }),
  };
}

function readingMany(name: string, paths: readonly string[]): Call {
  return {
    name,
    stream: (root) => ({ read: { kind: 'multi', reads: paths.map((path) => ({ kind: 'get', path: root + path })) } }),
    unary: (client, root) =>
      client.multiRead({ reads: paths.map((path) => ({ kind: { case: 'get', value: { path: root + path } } })) }),
  };
}

/** The calls to compare. They run in this order, on one subtree. */
const CALLS: readonly Call[] = [
  creating('create', ''),
  creating('create once more', ''),
  creating('create below nothing', '/none/a'),
  creating('create at a path that is not allowed', '/a//b'),
  creating('create with the largest value', '/a', text(VALUE_BYTES_MAX)),
  creating('create with a value that is too large', '/b', text(VALUE_BYTES_MAX + 1)),
  creating('create another', '/b', text(3)),
  creating('create below it', '/b/c'),
  setting('set', '/b', text(2), 0),
  setting('set of another version', '/b', text(2), 0),
  setting('set a value that is too large', '/b', text(VALUE_BYTES_MAX + 1), -1),
  setting('set nothing', '/none', text(1), -1),
  deleting('delete one with children', '/b'),
  deleting('delete of another version', '/b/c', 7),
  deleting('delete', '/b/c'),
  deleting('delete once more', '/b/c'),
  reading('get', '/b'),
  reading('get', '/none'),
  reading('get', '/a/'),
  reading('get', `/${'long'.repeat(4_000)}`),
  reading('exists', `/${'long'.repeat(2_000)}`),
  reading('exists', '/b'),
  reading('exists', '/none'),
  reading('exists', '/a/'),
  reading('count', ''),
  reading('count', '/none'),
  listing('', 1),
  listing('', 0, 'a'),
  listing('/none', 0),
  listing('', 1_000_000),
  readingMany('several reads, some in vain', ['/a', '/none', '/a/', '/b']),
  readingMany('reads that are too much for one answer', new Array<string>(1_000).fill('/a')),
  readingMany('more reads than are allowed', new Array<string>(1_025).fill('/b')),
];

/** Reduces a stream reply to the fields that must be equal across all protocols. */
function ofStream(reply: Reply): unknown {
  switch (reply.kind) {
    case 'refused':
      return failed(reply.code, reply.path, reply.outcome, reply.retryable);
    case 'error':
      return failed(reply.code, reply.path, 'rejected');
    case 'created':
      return { path: reply.path, version: reply.stat.version };
    case 'set':
      return { version: reply.stat.version };
    case 'node':
      return { bytes: reply.data?.byteLength, version: reply.stat.version };
    case 'exists':
      return { version: reply.stat?.version };
    case 'children':
      return { more: reply.more, children: reply.children.map(({ name, data }) => [name, data?.byteLength]) };
    case 'count':
      return { count: reply.count };
    case 'multi':
      return { answers: reply.answers.map(ofStream) };
    default:
      return {};
  }
}

function ofUnary(message: object): unknown {
  const { $typeName, ...fields } = message as { $typeName: string } & Record<string, never>;
  const { stat, data, path, children, more, count, results } = fields as {
    stat?: { version: number };
    data?: Uint8Array;
    path?: string;
    children?: { name: string; data?: Uint8Array }[];
    more?: boolean;
    count?: bigint;
    results?: ReadResult[];
  };
  switch ($typeName) {
    case 'zkl.v1.CreateResponse':
      return { path, version: stat?.version };
    case 'zkl.v1.GetResponse':
      return { bytes: data?.byteLength, version: stat?.version };
    case 'zkl.v1.SetResponse':
    case 'zkl.v1.ExistsResponse':
      return { version: stat?.version };
    case 'zkl.v1.ListChildrenResponse':
      return { more, children: children?.map((child) => [child.name, child.data?.byteLength]) };
    case 'zkl.v1.CountResponse':
      return { count: Number(count) };
    case 'zkl.v1.MultiReadResponse':
      return { answers: results?.map(({ kind }) => ofUnary(kind.value!)) };
    case 'zkl.v1.ErrorDetail':
      return ofDetail(message as ErrorDetail);
    default:
      return {};
  }
}

function ofDetail({ code, path, outcome, retryable }: ErrorDetail): unknown {
  return failed(code, path, outcome === Outcome.REJECTED ? 'rejected' : 'unknown', retryable);
}

function failed(code: string, path: string | undefined, outcome: string, retryable = false): unknown {
  return { code, path: path ?? '', outcome, retryable };
}

const WAYS: readonly (readonly [string, () => Transport])[] = [
  ['gRPC', () => connectTo(cleanup, baseUrl)],
  ['Connect', () => createConnectTransport({ baseUrl, httpVersion: '1.1' })],
  ['Connect with JSON', () => createConnectTransport({ baseUrl, httpVersion: '2', useBinaryFormat: false })],
  ['gRPC-Web', () => createGrpcWebTransport({ baseUrl, httpVersion: '1.1' })],
];

/**
 * Removes the root path, which differs per protocol. All roots have the same length, because error
 * messages truncate long paths.
 */
const plain = (answer: unknown, root: string): unknown => JSON.parse(JSON.stringify(answer).replaceAll(root, ''));

async function answersOfStream(root: string): Promise<unknown[]> {
  const stream = await StreamClient.open(connectTo(cleanup, baseUrl));
  cleanup.add(() => stream.kill());
  const answers: unknown[] = [];
  for (const call of CALLS) {
    const operation = call.stream(root);
    if ('write' in operation) stream.write({ command: operation.write });
    else stream.operate({ kind: 'read', query: operation.read });
    const [reply] = await stream.nextReplies(1);
    answers.push([call.name, plain(ofStream(reply!), root)]);
  }
  return answers;
}

async function answersOfUnary(transport: Transport, root: string): Promise<unknown[]> {
  const client = createClient(ZnodeService, transport);
  const answers: unknown[] = [];
  for (const call of CALLS) {
    const answer = await call.unary(client, root).then(
      (message) => ofUnary(message as object),
      (error: unknown) => {
        const [detail] = ConnectError.from(error).findDetails(ErrorDetailSchema);
        return detail === undefined ? String(error) : ofDetail(detail);
      },
    );
    answers.push([call.name, plain(answer, root)]);
  }
  return answers;
}

describe('all protocols give the same responses', () => {
  let expected: unknown[];
  beforeAll(async () => {
    expected = await answersOfStream('/tree-0');
  });

  it.each(WAYS)(
    'a session stream and %s give the same responses to the same calls',
    { tags: 'slow' },
    async (way, transport) => {
      const tree = `/tree-${1 + WAYS.findIndex(([name]) => name === way)}`;
      expect(await answersOfUnary(transport(), tree)).toEqual(expected);
    },
  );
});

it('a unary error shortens a valid path of over 4,096 bytes, to fit the header limit of gRPC clients', async () => {
  const path = `/${'long'.repeat(2_000)}`;
  const stream = await StreamClient.open(connectTo(cleanup, baseUrl));
  cleanup.add(() => stream.kill());
  stream.operate({ kind: 'read', query: { kind: 'get', path } });
  expect((await stream.nextReplies(1)).map(ofStream)).toEqual([failed('NO_NODE', path, 'rejected')]);
  for (const [, transport] of WAYS) {
    const error: unknown = await createClient(ZnodeService, transport())
      .get({ path })
      .catch((reason: unknown) => reason);
    const details = ConnectError.from(error).findDetails(ErrorDetailSchema);
    expect(details.map(ofDetail)).toEqual([failed('NO_NODE', `${path.slice(0, 256)}...`, 'rejected')]);
  }
});
