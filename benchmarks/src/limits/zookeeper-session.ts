import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { ZXID_ZERO } from '@zkl/wire';
import {
  CONNECTION_LOSS,
  connectRawClient,
  ERROR,
  requests,
  type ConnectOptions,
  type RawClient,
  type RawRequest,
} from '@zkl/zookeeper/testing';
import pLimit from 'p-limit';

const ATTEMPTS_MAX = 100;
/** Just below the default of `limits.connectionsPerAddressMax`. */
const CLIENTS_PER_ADDRESS = 11_000;
/** Enough to saturate a server. With more, this process would miss the handshakes' deadlines. */
const limitHandshakes = pLimit(128);

/**
 * Connects client number `index` to `first`, and later to the other servers in turn. Clients use
 * two loopback addresses, so that they reach the total limit before the one per address.
 */
export function dialerOf({ members, tls }: ProcessCluster, first: string): (index: number, attempt: number) => Socket {
  const addresses = [...new Set([first, ...members.map(({ address }) => address)])];
  const [ca, cert, key] = tls ? [tls.caFile, tls.certFile, tls.keyFile].map((file) => readFileSync(file)) : [];
  const secureContext = createSecureContext({ ca, cert, key });
  return (index, attempt) => {
    const [host, port] = addresses[attempt % addresses.length]!.split(':') as [string, string];
    const options = { host, port: Number(port), ...(index >= CLIENTS_PER_ADDRESS && { localAddress: '127.0.0.2' }) };
    return tls ? connectTls({ ...options, secureContext }) : connect(options);
  };
}

/** A session that pings, reconnects and restores its watches, as ZooKeeper's clients do. */
export class ZooKeeperSession {
  /** The missing znodes whose watches have not fired. */
  readonly watched = new Set<string>();
  readonly #dial: (attempt: number) => Socket;
  readonly #pingTimer: NodeJS.Timeout;
  #client: Promise<RawClient>;
  #socket: Socket | undefined;
  #attempts = 0;

  constructor(dial: (attempt: number) => Socket, timeoutMs: number) {
    this.#dial = dial;
    this.#client = this.#connect({ timeoutMs });
    this.#pingTimer = setInterval(() => void this.#send(requests.ping()).catch(() => undefined), timeoutMs / 3);
  }

  /** Watches a missing znode, unless the server refuses that. */
  async watch(path: string): Promise<void> {
    if ((await this.#send(requests.exists(path, true))) === ERROR.noNode) this.watched.add(path);
  }

  /** Waits for the events of all completed writes. Rejects if the session has expired. */
  async sync(): Promise<void> {
    await this.#send(requests.sync());
  }

  close(): void {
    this.#attempts = ATTEMPTS_MAX;
    clearInterval(this.#pingTimer);
    this.#socket?.destroy();
  }

  async #send(request: RawRequest): Promise<number> {
    for (;;) {
      const { error } = await (await this.#client).send(request);
      if (error !== CONNECTION_LOSS) return error;
    }
  }

  async #connect(options: ConnectOptions): Promise<RawClient> {
    for (;;) {
      if (this.#attempts > 0) await delay(Math.random() * 1_000);
      const { client, connected } = await limitHandshakes(() => {
        if (this.#attempts >= ATTEMPTS_MAX) throw new Error('no server accepts a ZooKeeper session');
        const socket = (this.#socket = this.#dial(this.#attempts++));
        socket.setTimeout((options.timeoutMs! * 2) / 3, () => socket.destroy());
        return connectRawClient(socket, options);
      });
      if (connected === undefined) continue;
      if (connected.timeoutMs === 0) throw new Error('a ZooKeeper session has expired');
      client.onReceived = (received) => {
        client.received.length = 0;
        if (received.kind === 'event') this.watched.delete(received.path);
      };
      void client.send(requests.setWatches(options.lastSeen ?? ZXID_ZERO, { exists: [...this.watched] }));
      void client.closed.then(() => {
        this.#client = this.#connect({ ...connected, lastSeen: client.lastZxid });
        // The next request reports a failure.
        this.#client.catch(() => undefined);
      });
      return client;
    }
  }
}
