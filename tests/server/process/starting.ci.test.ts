import { join } from 'node:path';
import { Code, ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { createClient as createZklClient } from '@zkl/client-sdk';
import { openDataFolder } from '@zkl/log-store';
import {
  ClusterService,
  ErrorDetailSchema,
  grpcHealthV1,
  Outcome,
  Role,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
  type ErrorDetail,
} from '@zkl/protocol';
import { createServerIn } from '@zkl/server/testing';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { membersOf } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const TRANSPORTS: Readonly<Record<string, (baseUrl: string) => Transport>> = {
  gRPC: (baseUrl) => createGrpcTransport({ baseUrl }),
  'gRPC, JSON messages': (baseUrl) => createGrpcTransport({ baseUrl, useBinaryFormat: false }),
  'gRPC-Web': (baseUrl) => createGrpcWebTransport({ baseUrl, httpVersion: '1.1' }),
  Connect: (baseUrl) => createConnectTransport({ baseUrl, httpVersion: '2' }),
  'Connect over HTTP/1.1, JSON': (baseUrl) =>
    createConnectTransport({ baseUrl, httpVersion: '1.1', useBinaryFormat: false }),
};

/** Starts a server that stays in the phase of reading its data until `goOn` is called. */
async function startingServer(cleanup: Cleanup): Promise<{ url: string; goOn: () => Promise<unknown> }> {
  const members = await membersOf(1);
  const folder = join(await temporaryDirectory(cleanup), 'data');
  let goOn = (): void => undefined;
  const mayOpen = new Promise<void>((resolve) => (goOn = resolve));
  const openStore = async (): ReturnType<typeof openDataFolder> => {
    const store = await openDataFolder(folder, { clusterId: 'zkl', serverId: 1 });
    const open = store.open.bind(store);
    store.open = () => mayOpen.then(open);
    return store;
  };
  const started = createServerIn({ openStore }, { members, serverId: 1, dataFolder: folder });
  cleanup.add(async () => {
    goOn();
    await (await started).stop();
  });
  const url = `http://${members[1]}`;
  await until('the port', () =>
    fetch(`${url}/metrics`).then(
      (answer) => answer.ok,
      () => false,
    ),
  );
  return {
    url,
    goOn: async () => {
      goOn();
      await (
        await started
      ).ready;
    },
  };
}

async function refusalOf(call: Promise<unknown>): Promise<ErrorDetail> {
  const error = ConnectError.from(
    await call.then(
      () => 'it was answered',
      (reason: unknown) => reason,
    ),
  );
  expect(error.code, error.message).toBe(Code.Unavailable);
  const [detail] = error.findDetails(ErrorDetailSchema);
  expect(detail, error.message).toBeDefined();
  return detail!;
}

async function firstOf(stream: AsyncIterable<unknown>): Promise<unknown> {
  for await (const message of stream) return message;
  return undefined;
}

async function* saying<T>(...messages: T[]): AsyncIterable<T> {
  yield* messages;
  await new Promise((resolve) => setTimeout(resolve, 1_000));
}

it('a server that is still reading its data rejects requests as retryable, and says that it is starting', async () => {
  await using cleanup = new Cleanup();
  const { url, goOn } = await startingServer(cleanup);
  for (const [name, connect] of Object.entries(TRANSPORTS)) {
    const transport = connect(url);
    const znodes = createClient(ZnodeService, transport);
    const watches = createClient(WatchService, transport);
    const refused = { code: 'NOT_SYNCED', outcome: Outcome.REJECTED, retryable: true };
    expect(await refusalOf(znodes.create({ path: '/a' })), name).toMatchObject(refused);
    expect(await refusalOf(znodes.get({ path: '/' })), name).toMatchObject(refused);
    const watch = watches.watch({ path: '/', scope: WatchScope.SUBTREE });
    expect(await refusalOf(firstOf(watch)), name).toMatchObject(refused);
    expect(await createClient(ClusterService, transport).status({}), name).toMatchObject({
      role: Role.LOOKING,
      serving: false,
    });
    const health = createClient(grpcHealthV1.Health, transport);
    const { SERVING, NOT_SERVING } = grpcHealthV1.HealthCheckResponse_ServingStatus;
    expect((await health.check({})).status, name).toBe(NOT_SERVING);
    expect((await health.check({ service: WatchService.typeName })).status, name).toBe(NOT_SERVING);
    expect((await health.check({ service: ClusterService.typeName })).status, name).toBe(SERVING);
  }
  for (const connect of [TRANSPORTS['gRPC']!, TRANSPORTS['Connect']!]) {
    const sessions = createClient(SessionService, connect(url));
    const attached = firstOf(sessions.attach(saying({ hello: { layout: 1 } })));
    const said = await attached.catch((reason: unknown) => reason);
    expect(JSON.stringify(said, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value))).toContain(
      'NOT_SYNCED',
    );
  }
  expect(await (await fetch(`${url}/metrics`)).text()).toMatch(/^zkl_serving\{.*\} 0$/m);

  // A client with a long timeout waits, and its write is applied once the server is ready.
  await using client = createZklClient(url.replace('http:', 'zkl:'));
  const created = client.create('/waited', 'x', { timeoutMs: 20_000 });
  await goOn();
  await created;
  expect((await client.get('/waited')).text()).toBe('x');
  expect(await (await fetch(`${url}/metrics`)).text()).toMatch(/^zkl_serving\{.*\} 1$/m);
});
