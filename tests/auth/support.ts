import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ConnectError, createClient, type Interceptor, type Transport } from '@connectrpc/connect';
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
  Http2SessionManager,
} from '@connectrpc/connect-node';
import {
  ClusterService,
  ErrorDetailSchema,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
} from '@zkl/protocol';
import {
  appendOperation,
  appendWrite,
  ByteWriter,
  decodeReplies,
  type Command,
  type CommandTags,
  type Reply,
  type StreamOperation,
} from '@zkl/wire';
import { type Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer, type TestServerOptions } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { until } from '../support/until.ts';
import { frameTransport } from './frame-transport.ts';

export const tokenOf = (name: string): string => `secret-of-${name}`;
export const hashOf = (token: string): string => `sha256:${createHash('sha256').update(token).digest('hex')}`;

const CALLERS = ['ops', 'app', 'other', 'reader', 'writer', 'monitor', 'idle'];

export const APP_GRANT = '  - { to: app, path: /top/app, allow: [read, write] }\n';
export const POLICY = `callers:
${CALLERS.map((name) => `  ${name}: { token: "${hashOf(tokenOf(name))}", subject: "id:${name}", certificate: "zkl:${name}" }`).join('\n')}
cluster:
  - { to: ops, allow: [operate] }
  - { to: monitor, allow: [observe] }
grants:
  - { to: ops, path: /, allow: [admin] }
  - { to: other, path: /top/apple, allow: [admin] }
  - { to: reader, path: /, allow: [read] }
  - { to: writer, path: /, allow: [write] }
${APP_GRANT}`;

/** The protocols to test. */
export const WAYS = ['frames', 'gRPC', 'gRPC with a deadline', 'Connect with JSON and GET', 'gRPC-Web'] as const;
export type Way = (typeof WAYS)[number];
/** The protocols that support client streaming. */
export const STREAM_WAYS = WAYS.slice(0, 3);

/** Opens a new connection with the given protocol, with or without a bearer token. */
export function transportOf(cleanup: Cleanup, port: number, way: Way, token?: string): Transport {
  if (way === 'frames') return frameTransport(cleanup, port, token);
  const bearer: Interceptor = (next) => (request) => {
    if (token !== undefined) request.header.set('authorization', `Bearer ${token}`);
    return next(request);
  };
  const options = { baseUrl: `http://127.0.0.1:${port}`, interceptors: [bearer] };
  if (way === 'gRPC-Web') return createGrpcWebTransport({ ...options, httpVersion: '1.1' });
  if (way === 'Connect with JSON and GET') {
    return createConnectTransport({ ...options, httpVersion: '1.1', useBinaryFormat: false, useHttpGet: true });
  }
  const sessionManager = new Http2SessionManager(options.baseUrl);
  cleanup.add(() => sessionManager.abort());
  return createGrpcTransport({ ...options, sessionManager, ...(way !== 'gRPC' && { defaultTimeoutMs: 120_000 }) });
}

/** Writes a temporary file that is removed when the test ends. */
export async function fileWith(cleanup: Cleanup, content: string | Uint8Array): Promise<string> {
  const file = join(await temporaryDirectory(cleanup), 'file');
  await writeFile(file, content);
  return file;
}

/** Starts a server with an access policy, and creates a few znodes. */
export async function startGuarded(cleanup: Cleanup, options: TestServerOptions = {}, policy = POLICY) {
  const policyFile = await fileWith(cleanup, policy);
  const logger = new ServerLog();
  const { server, baseUrl } = await startServer(cleanup, { logger, ...options, auth: { policyFile, ...options.auth } });
  cleanup.add(() => server.stop({ graceful: false }));
  const withToken = (token: string | undefined, way: Way = 'gRPC') =>
    transportOf(cleanup, server.address.port, way, token);
  const as = (name: string, way?: Way) => withToken(name === 'anyone' ? undefined : tokenOf(name), way);
  const ops = createClient(ZnodeService, as('ops'));
  for (const path of ['/top', '/top/app', '/top/app/a', '/top/apple']) await ops.create({ path });
  return {
    ...{ server, baseUrl, log: logger.lines, as, withToken, ops },
    events: (event: string) => logger.events(event),
    metrics: async () =>
      (await fetch(`${baseUrl}/metrics`, { headers: { authorization: `Bearer ${tokenOf('monitor')}` } })).text(),
    setPolicy: async (text: string | Uint8Array) => {
      await writeFile(policyFile, text);
      await server.reload();
    },
  };
}

/** Waits until the cluster has the feature level that an enforced policy needs. */
export async function untilRisen(ops: Transport): Promise<void> {
  await until('level 2', async () => (await createClient(ClusterService, ops).getLevel({})).level!.level >= 2);
}

export type Guarded = Awaited<ReturnType<typeof startGuarded>>;

/** Resolves with `OK`, or with the error code of the failed call. */
export function codeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'OK',
    (error: unknown) => ConnectError.from(error).findDetails(ErrorDetailSchema)[0]?.code ?? String(error),
  );
}

export type Operation = StreamOperation | { readonly command: Command; readonly tags?: CommandTags };

/** Sends operations in one Exchange request, and returns their replies. */
export async function exchange(transport: Transport, operations: readonly Operation[]): Promise<Reply[]> {
  const writer = new ByteWriter();
  for (const one of operations) {
    if ('command' in one) appendWrite(one.command, one.tags ?? {}, writer);
    else appendOperation(one, writer);
  }
  const replies: Reply[] = [];
  const request = { hello: { layout: 1 }, operations: writer.content() };
  for await (const step of createClient(SessionService, transport).exchange(request))
    replies.push(...decodeReplies(step.replies)!);
  return replies;
}

/**
 * Establishes a watch through WatchService. Returns the paths of its events, and its final error
 * code.
 */
export async function watchOf(transport: Transport, path: string): Promise<{ paths: string[]; end: Promise<string> }> {
  const paths: string[] = [];
  let stands = false;
  const read = async (): Promise<void> => {
    for await (const { batch } of createClient(WatchService, transport).watch({ path, scope: WatchScope.SUBTREE })) {
      stands = true;
      paths.push(...(batch?.events.map((event) => event.path) ?? []));
    }
  };
  const end = codeOf(read());
  await until('the watch to stand', () => stands);
  return { paths, end };
}
