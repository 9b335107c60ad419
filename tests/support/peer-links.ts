import { connect, type Socket } from 'node:net';
import type { Cluster, TestServerOptions } from './cluster.ts';

/**
 * Partitions the embedded servers of a cluster from each other. Clients still reach all of them.
 */
export class PeerLinks {
  readonly #cluster: Cluster;
  readonly #cuts = new Set<string>();
  readonly #sockets = new Map<Socket, string>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Starts servers whose connections can be cut. Does not wait for a leader. */
  async start(ids: readonly number[], options: TestServerOptions = {}): Promise<void> {
    for (const id of ids) {
      const dependencies = {
        ...options.dependencies,
        bounds: { peers: { redialMaxMs: 100 }, ...options.dependencies?.bounds },
        connect: ({ host, port }: { host: string; port: number }) => this.#connect(id, host, port),
      };
      await this.#cluster.start(id, { ...options, dependencies });
    }
  }

  /** Closes and refuses the connections between these servers and those, in both directions. */
  cut(these: readonly number[], those: readonly number[]): void {
    this.cutOneWay(these, those);
    this.cutOneWay(those, these);
  }

  /** Closes and refuses the connections that these servers open to those. */
  cutOneWay(these: readonly number[], those: readonly number[]): void {
    for (const a of these) for (const b of those) this.#cuts.add(`${a} ${b}`);
    for (const [socket, link] of this.#sockets) if (this.#cuts.has(link)) socket.destroy(new Error('the link is cut'));
  }

  heal(): void {
    this.#cuts.clear();
  }

  #connect(from: number, host: string, port: number): Socket {
    const { ids, members } = this.#cluster;
    const link = `${from} ${ids.find((id) => members[id] === `${host}:${port}`)}`;
    const socket = connect({ host, port, noDelay: true });
    this.#sockets.set(socket, link);
    socket.once('close', () => this.#sockets.delete(socket));
    return this.#cuts.has(link) ? socket.destroy(new Error('the link is cut')) : socket;
  }
}
