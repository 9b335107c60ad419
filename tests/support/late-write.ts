import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { createClient, type Client, type ClientOptions } from '@zkl/client-sdk';
import { expect } from 'vitest';
import type { Cleanup } from './cleanup.ts';
import { NEVER_MS, PATIENCE_MS, until } from './until.ts';

const LATE_VALUE = 'the late value';

/** A client with a proxy that delays one write until the test delivers it. */
export interface LateWriter {
  readonly client: Client;
  /** Sets a znode, and aborts the call while the write is in transit. */
  readonly giveUp: (via: Pick<Client, 'set'>, path: string) => Promise<void>;
  /** Lets that write arrive, and waits until the server has responded to it. */
  readonly deliver: () => Promise<void>;
}

/** @param address - The `host:port` of a server. */
export async function startLateWriter(
  cleanup: Cleanup,
  address: string,
  options: Partial<ClientOptions> = {},
): Promise<LateWriter> {
  const { hostname, port } = new URL(`http://${address}`);
  const sockets: Socket[] = [];
  let held: { readonly bytes: Buffer; readonly client: Socket; readonly server: Socket } | undefined;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: hostname, port: Number(port), noDelay: true });
    for (const socket of [client, server]) sockets.push(socket.on('error', () => undefined));
    const isStalled = (): boolean => held?.server === server;
    client.on('data', (bytes: Buffer) => {
      if (bytes.includes(LATE_VALUE)) held ??= { bytes, client, server };
      if (!isStalled()) server.write(bytes);
    });
    server.on('data', (bytes) => isStalled() || client.write(bytes));
    client.on('close', () => isStalled() || server.destroy());
    server.on('close', () => client.destroy());
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  });
  const endpoints = [`127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  const limits = { timeoutMs: PATIENCE_MS, sessionTimeoutMs: PATIENCE_MS, attemptTimeoutMs: NEVER_MS };
  return {
    client: cleanup.use(createClient({ endpoints, discover: false, ...limits, ...options })),
    async giveUp(via, path) {
      const controller = new AbortController();
      const write = via.set(path, LATE_VALUE, { signal: controller.signal });
      await until('the write to leave', () => held !== undefined);
      controller.abort();
      await expect(write).rejects.toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
      // Otherwise the client would notice the stall only after its `attemptTimeoutMs`.
      held!.client.destroy();
    },
    async deliver() {
      const { bytes, server } = held!;
      if (server.closed) return;
      await new Promise((resolve) => server.once('data', resolve).once('close', resolve).write(bytes));
    },
  };
}
