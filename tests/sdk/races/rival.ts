import type { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { createClient, withLock, type Client, type ClientOptions, type Session } from '@zkl/client-sdk';
import type { TestCluster } from '@zkl/testing';
import { NEVER_MS } from '../../support/until.ts';

/** So long that no heartbeat takes a turn. */
export const SESSION_TIMEOUT_MS = 3_600_000;

/** A client whose requests the network can hold back. Responses and events always reach it. */
export class Rival {
  readonly client: Client;
  readonly #sockets: ReturnType<TestCluster['network']['connect']>[] = [];
  readonly #gate: ReturnType<TestCluster['network']['gate']>;

  constructor({ network, endpoints }: TestCluster, options: Partial<ClientOptions> = {}) {
    const party = network.addClient();
    this.#gate = network.gate(party, 1);
    this.client = createClient({
      endpoints,
      logger: false,
      attemptTimeoutMs: NEVER_MS,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      ...options,
      connect: ({ host, port }) => {
        const socket = network.connect(party, `${host}:${port}`);
        this.#sockets.push(socket);
        return socket;
      },
    });
  }

  /** Opens a session and all connections, whose handshakes would otherwise take turns too. */
  async connect(): Promise<Session> {
    const session = await this.client.session();
    await withLock(this.client, '/connected', () => Promise.all([this.client.exists('/'), session.exists('/')]));
    return session;
  }

  get hasRequest(): boolean {
    return this.#sockets.some((socket) => !socket.destroyed && (socket.connecting || socket.writableLength > 0));
  }

  /** The connections, in the order in which the client has opened them. */
  get sockets(): readonly Duplex[] {
    return this.#sockets;
  }

  hold(): void {
    this.#gate.close();
  }

  release(): void {
    this.#gate.open();
  }

  /** Delivers what the client has sent so far, and holds back what it sends next. */
  async takeTurn(): Promise<void> {
    this.release();
    await setImmediate();
    this.hold();
  }
}
