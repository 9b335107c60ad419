import type { Socket } from 'node:net';
import { readOrEmpty } from '../../options/cgroup-memory.ts';

/** How many of the highest descriptor numbers each kind of connection must leave to others. */
const LEFT_BY = { anyClient: 40, smallOwner: 32, anyConnection: 12 } as const;
/** Below this limit, the reserve shrinks in proportion. */
const FULL_RESERVE_LIMIT_MIN = 128;
/** `prlimit` can change the limit of a running process. */
const LIMIT_REUSE_MS = 1_000;

/**
 * Who may keep a connection, given its descriptor: any client, a client whose owner has few
 * connections, or no client. The last may still be a peer or a probe, or get an error response.
 */
export type DescriptorUse = 'anyClient' | 'smallOwner' | 'noClient';

/**
 * Keeps a listener's connections from using up the file descriptors, because a server that cannot
 * open its next log segment must exit.
 *
 * The kernel always assigns the lowest free descriptor. Its number therefore shows how close the
 * whole process is to its limit, with all listeners, threads and the files of an application that
 * embeds the server. Of the highest 40 numbers, the first 8 are for the clients of small owners,
 * the next 20 for peers and short connections, and the last 12 for files and outgoing connections.
 *
 * Only Linux reports the limit cheaply. Elsewhere there is no reserve.
 */
export class DescriptorReserve {
  readonly #evictableMax: number;
  readonly #readLimit: () => number | undefined;
  /** The connections in the reserve that have not authenticated as a peer, oldest first. */
  readonly #evictable = new Set<Socket>();
  #limit = Infinity;
  #readAtMs = -Infinity;

  /** @param evictableMax - How many short connections this listener may have in the reserve. */
  constructor(evictableMax: number, readLimit: () => number | undefined = readOpenFilesLimit) {
    this.#evictableMax = evictableMax;
    this.#readLimit = readLimit;
  }

  /** The limit, in the words of messages. */
  get limitName(): string {
    return `its limit of ${this.#limit} open files (ulimit -n, LimitNOFILE)`;
  }

  /**
   * Returns false if a new connection must be closed at once. Within the reserve it replaces the
   * oldest one, so that silent connections cannot lock peers and probes out.
   */
  enter(socket: Socket): boolean {
    const left = this.#numbersLeft(socket);
    if (left > LEFT_BY.smallOwner) return true;
    const isTooHigh = left <= LEFT_BY.anyConnection;
    const [oldest] = this.#evictable;
    if (oldest !== undefined && (isTooHigh || this.#evictable.size >= this.#evictableMax))
      this.#evictable.delete(oldest.destroy());
    if (isTooHigh) return false;
    this.#evictable.add(socket);
    socket.once('close', () => this.#evictable.delete(socket));
    return true;
  }

  useOf(socket: Socket): DescriptorUse {
    const left = this.#numbersLeft(socket);
    return left > LEFT_BY.anyClient ? 'anyClient' : left > LEFT_BY.smallOwner ? 'smallOwner' : 'noClient';
  }

  /** Protects the connection of an authenticated peer from being replaced. */
  keep(socket: Socket): void {
    this.#evictable.delete(socket);
  }

  #numbersLeft(socket: Socket): number {
    // Sockets in memory have no handle, and those of Windows have the descriptor -1.
    const descriptor = (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
    if (descriptor < 0) return Infinity;
    const nowMs = performance.now();
    if (nowMs - this.#readAtMs >= LIMIT_REUSE_MS) {
      this.#readAtMs = nowMs;
      // Reading needs a descriptor too.
      this.#limit = this.#readLimit() ?? this.#limit;
    }
    return (this.#limit - descriptor) * Math.max(1, FULL_RESERVE_LIMIT_MIN / this.#limit);
  }
}

function readOpenFilesLimit(): number | undefined {
  const limit = /^Max open files +(\d+)/m.exec(readOrEmpty('/proc/self/limits'))?.[1];
  return limit === undefined ? undefined : Number(limit);
}
