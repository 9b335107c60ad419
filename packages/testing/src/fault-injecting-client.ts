import { createClient, type Client, type NodeClientOptions, type Session } from '@zkl/client-sdk';
import type { MemoryNetwork, Party } from './memory-network.ts';
import { drainOf } from '@zkl/client-sdk/internal';

/** Reports each session that the client opens, including those that recipes keep to themselves. */
export function onSession(client: Client, callback: (session: Session) => void): void {
  const open = client.session.bind(client);
  client.session = async (...args) => {
    const session = await open(...args);
    callback(session);
    return session;
  };
}

/** One client of a test cluster, with methods that inject faults. */
export class TestClient {
  readonly client: Client;
  readonly #network: MemoryNetwork;
  readonly #party: Party;
  readonly #sessions = new Set<Session>();
  #unblock: (() => void) | undefined;
  #isCrashed = false;

  constructor(network: MemoryNetwork, options: NodeClientOptions) {
    this.#network = network;
    this.#party = network.addClient();
    this.client = createClient({
      ...options,
      // Nobody listens on the address that a crashed client gets.
      connect: ({ host, port }) => network.connect(this.#party, this.#isCrashed ? 'crashed:0' : `${host}:${port}`),
    });
    onSession(this.client, (session) => {
      for (const other of this.#sessions) if (other.state === 'closed') this.#sessions.delete(other);
      this.#sessions.add(session);
    });
  }

  isolate(): void {
    this.#unblock ??= this.#network.block((from, to) => from === this.#party || to === this.#party);
  }

  heal(): void {
    this.#unblock?.();
    this.#unblock = undefined;
  }

  /** Closes the client without waiting for the application's running functions. */
  close(): Promise<void> {
    drainOf(this.client).abandon();
    return this.client.close();
  }

  /** Resets the connections, and closes the client. Resolves with the ids of its sessions. */
  async crash(): Promise<bigint[]> {
    this.#isCrashed = true;
    this.#network.reset(this.#party);
    await this.close();
    return [...this.#sessions].map(({ id }) => id);
  }
}
