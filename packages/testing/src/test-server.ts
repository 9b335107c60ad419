import type { Socket } from 'node:net';
import { ConsensusFault, type ServerId } from '@zkl/consensus';
import { FileLogStore, MemoryDisk } from '@zkl/log-store';
import type { CreateServerOptions, ServerStatus, ZklServer } from '@zkl/server';
import { createServerIn, type OtherListener, type ServerDependencies } from '@zkl/server/testing';
import { TestClusterError } from './errors.ts';
import { TIMER_MS_MAX } from './network-gate.ts';
import type { MemoryNetwork } from './memory-network.ts';
import type { MemorySocket } from './memory-socket.ts';
import { TestClock } from './test-clock.ts';

/**
 * The state of a test server.
 *
 * - `running`: started and not paused.
 * - `paused`: frozen, like a process that was suspended or swapped out.
 * - `down`: killed, stopped or failed.
 */
export type TestServerState = 'running' | 'paused' | 'down';

/** One server of a test cluster, with methods that inject faults. */
export class TestServer {
  readonly id: ServerId;
  /** The server's endpoint. The host name resolves only in this cluster's in-memory network. */
  readonly endpoint: string;
  /** @internal How far the server's wall clock is ahead, in milliseconds. It outlasts a restart. */
  clockOffsetMs = 0;
  /** @internal Set once a bug in zkl's consensus has ended this server. It outlasts a restart. */
  bug: TestClusterError | undefined;
  readonly #options: () => CreateServerOptions;
  readonly #network: MemoryNetwork;
  readonly #surroundings: ServerDependencies;
  readonly #disk = new TestDisk();
  #clock = new TestClock();
  #server: ZklServer | undefined;
  /** A server that has failed is down at once, but uses the disk until it has stopped. */
  #failedServer: ZklServer | undefined;
  #state: TestServerState = 'down';
  #unblock: (() => void) | undefined;

  /** Servers are created by their cluster. */
  constructor(
    id: ServerId,
    endpoint: string,
    options: () => CreateServerOptions,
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
   * The embedded server, as `createServer` returns it.
   *
   * @throws {@link TestClusterError} `WRONG_STATE` while the server is down.
   */
  get server(): ZklServer {
    if (this.#server === undefined) throw new TestClusterError('WRONG_STATE', `server ${this.id} is down`);
    return this.#server;
  }

  /** The server's status; undefined while it is down. */
  get status(): ServerStatus | undefined {
    return this.#server?.status();
  }

  /** True while the server is part of a quorum and has caught up with the leader. */
  get isServing(): boolean {
    return this.#state === 'running' && this.status?.serving === true;
  }

  /** True while the server is the leader of a quorum. */
  get isLeader(): boolean {
    return this.isServing && this.status?.role === 'leading';
  }

  /**
   * Starts the server from the data on its disk, and resolves when that data is loaded. To wait
   * until it is serving, use `TestCluster.whenServing`.
   */
  async start(): Promise<void> {
    if (this.#state !== 'down') throw new TestClusterError('WRONG_STATE', `server ${this.id} is already running`);
    // An error of that stop is in the server's log, and must not prevent the restart.
    if (this.#failedServer !== undefined) await this.#failedServer.stop({ graceful: false }).catch(() => undefined);
    this.#failedServer = undefined;
    const clock = new TestClock(() => this.clockOffsetMs);
    const server = await createServerIn(
      {
        isForDevelopment: true,
        ...this.#surroundings,
        clock,
        storedServerId: () => Promise.resolve(this.id),
        openStore: () => Promise.resolve(this.#disk.open()),
        listen: (onConnection) => Promise.resolve(this.#listen(onConnection)),
        connect: (address) => asSocket(this.#network.connect(this.id, `${address.host}:${address.port}`)),
      },
      this.#options(),
    );
    this.#clock = clock;
    this.#server = server;
    this.#state = 'running';
    void server.failed.then((cause) => {
      if (cause.code === 'INTERNAL' && cause.cause instanceof ConsensusFault)
        this.bug ??= new TestClusterError('SERVER_FAILED', `server ${this.id} stopped: ${cause.message}`, { cause });
      this.#failedServer = server;
      this.#onGone(server);
    });
    // Callers poll the status instead of awaiting `ready`.
    server.ready.catch(() => undefined);
  }

  /**
   * Kills the server like `kill -9`: it notifies no peer or client, and may lose unsynced data.
   * Resolves when the server has stopped completely.
   */
  async kill(): Promise<void> {
    const { server } = this;
    this.#onGone(server);
    this.#network.reset(this.id);
    this.#clock.resume();
    await server.stop({ graceful: false });
    this.#disk.crash();
  }

  /** Stops the server gracefully, like SIGTERM: a leader hands over its leadership first. */
  async stop(): Promise<void> {
    const { server } = this;
    if (this.#state === 'paused') this.resume();
    await server.stop();
    this.#onGone(server);
  }

  /** Suspends the server like SIGSTOP. Its connections stay open. */
  pause(): void {
    if (this.#state !== 'running') throw new TestClusterError('WRONG_STATE', `server ${this.id} is ${this.#state}`);
    this.#state = 'paused';
    this.#clock.pause();
    this.#unblock ??= this.#network.block((from, to) => from === this.id || to === this.id);
  }

  /** Resumes a paused server, like SIGCONT. */
  resume(): void {
    if (this.#state !== 'paused') throw new TestClusterError('WRONG_STATE', `server ${this.id} is ${this.#state}`);
    this.#state = 'running';
    this.#thaw();
    this.#clock.resume();
  }

  /** Makes every disk write and sync take this long, in milliseconds. 0 restores normal speed. */
  slowDisk(delayMs: number): void {
    this.#disk.delayMs = delayMs;
  }

  /**
   * Makes every disk write and sync fail with this code (`EIO`, `ENOSPC`). `undefined` repairs the
   * disk.
   */
  failDisk(code: string | undefined): void {
    this.#disk.failure = code;
  }

  #thaw(): void {
    this.#unblock?.();
    this.#unblock = undefined;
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
    this.#thaw();
  }
}

/** A MemorySocket implements only the part of net.Socket that the server uses, hence the cast. */
function asSocket(socket: MemorySocket): Socket {
  return socket as unknown as Socket;
}

/**
 * The in-memory disk of one server. It outlives the server, so synced data is available at the next
 * start.
 */
class TestDisk {
  /** The duration of each write and each sync, in milliseconds. With `Infinity` they hang. */
  delayMs = 0;
  /**
   * The error code (`EIO`, `ENOSPC`) with which writes and syncs fail; undefined if they succeed.
   */
  failure: string | undefined;
  readonly #disk = new MemoryDisk({
    schedule: ({ kind }, run) => {
      const delayMs = kind === 'write' || kind === 'sync' ? this.delayMs : 0;
      if (delayMs <= 0) setImmediate(run);
      else if (delayMs <= TIMER_MS_MAX) setTimeout(run, delayMs);
    },
    fault: ({ kind }) => (kind === 'write' || kind === 'sync' ? this.failure : undefined),
  });

  /** Opens the log store for a starting server. */
  open(): FileLogStore {
    return new FileLogStore({
      reuseBuffers: true,
      folder: 'data',
      disk: this.#disk.attach(),
      segmentBytes: 256 * 1024,
      cacheBytes: 1024 * 1024,
    });
  }

  /** Simulates a crash, which loses a random part of the unsynced data: all, some or none. */
  crash(): void {
    this.#disk.crash(Math.random);
  }
}
