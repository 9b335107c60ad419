import { ByteWriter } from '@zkl/wire';
import { Connection } from './connection/connection.ts';
import { OvertakeLimit } from './connection/delivery-queue-bypass-limit.ts';
import type { SharedState } from './connection/shared-state.ts';
import { wordResponse, WORDS, type Word } from './four-letter-words.ts';
import type { ClientSocket, Host } from './host-interface.ts';
import { DEFAULT_FRONT_END_LIMITS, type FrontEndLimits } from './limits.ts';
import { Counters, type FrontEndStats } from './stats.ts';
import { ThrottledLog } from './throttled-log.ts';
import { WatchTable } from './watches/watch-table.ts';

/** A closed connection with this much unsent output is reset, since no budget counts it. */
const LINGER_BYTES_MAX = 4 * 1_048_576;

/** Serves ZooKeeper clients and four-letter words during one run of a server. */
export class FrontEnd<Socket extends ClientSocket = ClientSocket> {
  readonly #host: Host<Socket>;
  readonly #shared: SharedState;
  readonly #connections = new Map<ClientSocket, Connection>();
  /** Closed sockets that may still be sending: when to destroy each. */
  readonly #lingering = new Map<ClientSocket, number>();
  #stopTimer: (() => void) | undefined;
  #isStopped = false;

  constructor(host: Host<Socket>, limitOverrides: Partial<FrontEndLimits> = {}) {
    const limits = { ...DEFAULT_FRONT_END_LIMITS, ...limitOverrides };
    this.#host = host;
    this.#shared = {
      host,
      limits,
      counters: new Counters(),
      log: new ThrottledLog(host.logger, host.runtime),
      watches: new WatchTable(host, limits, () => this.#onHistoryGap()),
      overtakes: new OvertakeLimit(host.runtime, limits.overtakesMax),
      operations: new ByteWriter(65_536),
      onClosed: (socket) => {
        this.#connections.delete(socket);
        this.#linger(socket);
      },
    };
  }

  get stats(): FrontEndStats {
    const { counters, watches } = this.#shared;
    const { requests, oversizedResponses, refusedConnects } = counters;
    const connections = this.#connections.size;
    return { requests, connections, watches: watches.index.size, oversizedResponses, refusedConnects };
  }

  /**
   * The age of the oldest event whose watches have yet to fire, or that a connection could not send
   * in its last turn. 0 if there is none. Events that wait for their client to read do not count.
   */
  get oldestEventAgeMs(): number {
    const nowMs = this.#host.runtime.nowMs();
    let atMs = this.#shared.watches.oldestEventAtMs ?? nowMs;
    for (const connection of this.#connections.values()) atMs = Math.min(atMs, connection.oldestEventAtMs ?? nowMs);
    return nowMs - atMs;
  }

  /** Takes over a paused socket. `head` holds the bytes read so far, which match a signature. */
  accept(socket: Socket, head: Buffer): void {
    // The event 'close' follows every error, and is handled instead.
    socket.on('error', () => undefined);
    socket.on('close', () => this.#lingering.delete(socket));
    if (this.#isStopped) return void socket.destroy();
    this.#stopTimer ??= this.#host.runtime.every(this.#shared.limits.tickMs, () => this.#onTick());
    try {
      const word = WORDS.find((candidate) => candidate === head.toString('latin1', 0, 4));
      if (word !== undefined) return this.#serveWord(word, socket);
      const connection = new Connection(this.#shared, socket, (events) => this.#host.link(socket, events));
      this.#connections.set(socket, connection);
      connection.start(head);
    } catch (error) {
      this.#shared.log.error(
        { event: 'zookeeper_connection_failed', address: socket.remoteAddress, error },
        'an internal error closed the connection of a ZooKeeper client, whose writes in progress may have been applied: report this line with its stack trace',
      );
      socket.destroy();
    }
  }

  /** Sends the watch events of new changes. Call it after each block and each snapshot. */
  onApplied(): void {
    this.#shared.watches.dispatch();
  }

  /**
   * Closes the current connections. Their sessions stay open.
   *
   * @internal
   */
  closeConnections(reason: string): void {
    for (const connection of this.#connections.values()) connection.close(reason);
  }

  /** Closes all connections and accepts no more. Their sessions stay open. */
  stop(): void {
    this.#isStopped = true;
    this.#stopTimer?.();
    this.closeConnections('the server is shutting down');
    for (const socket of this.#lingering.keys()) this.#destroy(socket);
  }

  #serveWord(word: Word, socket: Socket): void {
    const host = this.#host;
    const { counters, watches } = this.#shared;
    const response = wordResponse(word, {
      isServing: host.isServing,
      appliedZxid: host.appliedZxid,
      counters,
      watches: watches.index.size,
      status: () => host.status(socket),
      load: () => ({
        connections: this.#connections.size,
        outstanding: [...this.#connections.values()].reduce((sum, { outstanding }) => sum + outstanding, 0),
      }),
    });
    socket.write(Buffer.from(response));
    this.#linger(socket);
  }

  /** Closing over unread input would reset the connection, and the last response would be lost. */
  #linger(socket: ClientSocket): void {
    socket.end();
    socket.resume();
    this.#lingering.set(socket, this.#host.runtime.nowMs() + this.#shared.limits.lingerMs);
    if (socket.writableLength >= LINGER_BYTES_MAX) this.#destroy(socket);
  }

  #destroy(socket: ClientSocket): void {
    this.#lingering.delete(socket);
    socket.destroy();
  }

  #onTick(): void {
    const nowMs = this.#host.runtime.nowMs();
    const { isServing } = this.#host;
    for (const connection of this.#connections.values()) {
      if (isServing) connection.onTick(nowMs);
      else connection.close('this server has no quorum');
    }
    for (const [socket, untilMs] of this.#lingering) if (nowMs >= untilMs) this.#destroy(socket);
    if (this.#connections.size + this.#lingering.size > 0) return;
    this.#stopTimer?.();
    this.#stopTimer = undefined;
  }

  #onHistoryGap(): void {
    for (const connection of this.#connections.values()) connection.onHistoryGap();
  }
}
