import type { Socket } from 'node:net';
import type { ServerId } from '@zkl/consensus';
import type { CreateServerOptions, ServerStatus, ZklServer } from '@zkl/server';
import { createServerIn, type OtherListener, type ServerDependencies } from '@zkl/server/testing';
import { TestClusterError } from './errors.js';
import type { MemoryNetwork } from './memory-network.js';
import type { MemorySocket } from './memory-socket.js';
import { TestClock } from './test-clock.js';
import { TestDisk } from './test-disk.js';

/**
 * - `running`.
 * - `paused`: it is frozen, like a process that was stopped or swapped out.
 * - `down`: it was killed or stopped, or has failed.
 */
export type TestServerState = 'running' | 'paused' | 'down';

/** One server of a test cluster, with methods that disturb it. */
export class TestServer {
  readonly id: ServerId;
  /** Its endpoint for clients. Only the network of this cluster knows the name. */
  readonly endpoint: string;
  readonly #options: CreateServerOptions;
  readonly #network: MemoryNetwork;
  readonly #surroundings: ServerDependencies;
  readonly #disk = new TestDisk();
  #clock = new TestClock();
  #server: ZklServer | undefined;
  #state: TestServerState = 'down';

  /** Made by the cluster. */
  constructor(
    id: ServerId,
    endpoint: string,
    options: CreateServerOptions,
    network: MemoryNetwork,
    surroundings: unknown = {},
  ) {
    this.#surroundings = surroundings as ServerDependencies;
    this.id = id;
    this.endpoint = endpoint;
    this.#options = options;
    this.#network = network;
  }

  get state(): TestServerState {
    return this.#state;
  }

  /**
   * The server, as a program that embeds it has it.
   *
   * @throws {@link TestClusterError} WRONG_STATE while it is down.
   */
  get server(): ZklServer {
    if (this.#server === undefined) throw new TestClusterError('WRONG_STATE', `server ${this.id} is down`);
    return this.#server;
  }

  /** Its status; undefined while it is down. */
  get status(): ServerStatus | undefined {
    return this.#server?.status();
  }

  /** True while it is part of a quorum and has caught up. */
  get isServing(): boolean {
    return this.#state === 'running' && this.status?.serving === true;
  }

  /** True while it leads a quorum. */
  get isLeader(): boolean {
    return this.isServing && this.status?.role === 'leading';
  }

  /**
   * Starts it with what is on its disk. Resolves when it has read that; `TestCluster.whenServing`
   * waits until it serves.
   */
  async start(): Promise<void> {
    if (this.#state !== 'down') throw new TestClusterError('WRONG_STATE', `server ${this.id} is already running`);
    const clock = new TestClock();
    const server = await createServerIn(
      {
        ...this.#surroundings,
        clock,
        openStore: () => Promise.resolve(this.#disk.open()),
        listen: (onConnection) => Promise.resolve(this.#listen(onConnection)),
        connect: (address) => asSocket(this.#network.connect(this.id, `${address.host}:${address.port}`)),
      },
      this.#options,
    );
    this.#clock = clock;
    this.#server = server;
    this.#state = 'running';
    void server.failed.then(() => this.#onGone(server));
    // Who waits for it looks at its status.
    server.ready.catch(() => undefined);
  }

  /**
   * Ends it as `kill -9` does: it tells nobody, and what was not synced is lost. Resolves when
   * nothing of it runs any more.
   */
  async kill(): Promise<void> {
    const { server } = this;
    if (this.#state === 'paused') this.#network.thaw(this.id);
    this.#onGone(server);
    this.#network.reset(this.id);
    this.#clock.resume();
    await server.stop({ graceful: false });
    this.#disk.crash();
  }

  /** Ends it as SIGTERM does: a leader hands over first. */
  async stop(): Promise<void> {
    const { server } = this;
    if (this.#state === 'paused') this.resume();
    await server.stop();
    this.#onGone(server);
  }

  /** Freezes it as SIGSTOP does. Connections stay open. */
  pause(): void {
    if (this.#state !== 'running') throw new TestClusterError('WRONG_STATE', `server ${this.id} is ${this.#state}`);
    this.#state = 'paused';
    this.#clock.pause();
    this.#network.freeze(this.id);
  }

  /** Continues it, as SIGCONT does. */
  resume(): void {
    if (this.#state !== 'paused') throw new TestClusterError('WRONG_STATE', `server ${this.id} is ${this.#state}`);
    this.#state = 'running';
    this.#network.thaw(this.id);
    this.#clock.resume();
  }

  /** Makes every write and every sync take this long, in milliseconds. 0 ends that. */
  slowDisk(delayMs: number): void {
    this.#disk.delayMs = delayMs;
  }

  /**
   * Makes every write and every sync fail with this code (`EIO`, `ENOSPC`). `undefined` ends that.
   */
  failDisk(code: string | undefined): void {
    this.#disk.failure = code;
  }

  #listen(onConnection: (socket: Socket) => void): OtherListener {
    const at = this.endpoint.lastIndexOf(':');
    const close = this.#network.listen(this.endpoint, this.id, (socket) => onConnection(asSocket(socket.closeAtEnd())));
    return { address: { host: this.endpoint.slice(0, at), port: Number(this.endpoint.slice(at + 1)) }, close };
  }

  #onGone(server: ZklServer): void {
    if (this.#server !== server) return;
    this.#server = undefined;
    this.#state = 'down';
  }
}

/** It has what the server uses of a socket, and not all that node:net has. */
function asSocket(socket: MemorySocket): Socket {
  return socket as unknown as Socket;
}
