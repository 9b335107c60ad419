// zkl servers with `zookeeper.enabled` inside the test's process, on real sockets, and raw
// ZooKeeper connections to them.
import { connect, type Socket } from 'node:net';
import { LEVEL_OF_ZOOKEEPER } from '@zkl/wire';
import { connectRawClient, type ConnectOptions, type ConnectResponse, type RawClient } from '@zkl/zookeeper/testing';
import type { Cleanup } from '../support/cleanup.ts';
import { startCluster, startServer, type Cluster, type TestServerOptions } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { until } from '../support/until.ts';

const ENABLED = { zookeeper: { enabled: true } };

/** Starts one server, and waits until it serves ZooKeeper clients at `address`. */
export async function startZklServer(cleanup: Cleanup, options: TestServerOptions = {}) {
  const log = new ServerLog();
  const { server, baseUrl } = await startServer(cleanup, { logger: log, ...ENABLED, ...options }, LEVEL_OF_ZOOKEEPER);
  return { server, baseUrl, log, address: `127.0.0.1:${server.address.port}` };
}

/** Starts a cluster, and waits until it serves ZooKeeper clients at its `endpoints`. */
export async function startZklCluster(cleanup: Cleanup, size = 3, options: TestServerOptions = {}): Promise<Cluster> {
  const cluster = await startCluster(cleanup, size, { ...ENABLED, ...options });
  await cluster.untilUp(cluster.ids, LEVEL_OF_ZOOKEEPER);
  return cluster;
}

/** Where a test's ZooKeeper client connects: `host:port`, or an open TCP or TLS socket. */
type Target = string | Socket;

function socketOf(cleanup: Cleanup, target: Target): Socket {
  const socket = typeof target === 'string' ? connect(Number(target.split(':')[1]), '127.0.0.1') : target;
  cleanup.add(() => socket.destroy());
  return socket.setNoDelay(true).on('error', () => undefined);
}

/**
 * Sends one connect request. The raw client never pings, so the default timeout outlasts any test.
 * `connected` is undefined if the server closes the connection without a response.
 */
export async function tryConnect(cleanup: Cleanup, target: Target, options: ConnectOptions = {}) {
  const socket = socketOf(cleanup, target);
  return { socket, ...(await connectRawClient(socket, { timeoutMs: 120_000, ...options })) };
}

/** A connection with a session. Pass `connected` as the options of another one to resume it. */
export interface Connected {
  readonly socket: Socket;
  readonly client: RawClient;
  readonly connected: ConnectResponse;
}

/** Opens or resumes a session. Like a real client, it retries if the connection is closed. */
export async function openSession(cleanup: Cleanup, target: Target, options?: ConnectOptions): Promise<Connected> {
  const opened = await until('a connect response', async () => {
    const { connected, ...rest } = await tryConnect(cleanup, target, options);
    if (connected === undefined && typeof target !== 'string') throw new Error('the server closed the connection');
    return connected && { ...rest, connected };
  });
  if (opened.connected.timeoutMs === 0) throw new Error('the session has expired');
  return opened;
}

/** Sends a four-letter word as `echo WORD | nc` does, and resolves with the response. */
export async function sendWord(cleanup: Cleanup, target: Target, word: string): Promise<string> {
  const socket = socketOf(cleanup, target);
  let response = '';
  socket.on('data', (chunk: Buffer) => (response += chunk.toString())).end(`${word}\n`);
  await until(`the response to ${word}`, () => socket.destroyed);
  return response;
}
