import type { Socket } from 'node:net';

/**
 * Limits on TLS handshakes. Timeouts are counted in periodic checks instead of elapsed time, so
 * that a stalled server does not time out its clients.
 */
export interface HandshakeLimits {
  /** Maximum number of concurrent handshakes. Further connections wait without being read. */
  readonly activeMax: number;
  readonly checkIntervalMs: number;
  /**
   * While connections are waiting, a handshake is aborted after this many checks without receiving
   * data, or after `checksMax` checks in total.
   */
  readonly idleChecksMax: number;
  readonly checksMax: number;
}

const LIMITS: HandshakeLimits = { activeMax: 128, checkIntervalMs: 500, idleChecksMax: 4, checksMax: 12 };

/**
 * Handshakes started per event loop iteration. Each blocks for 1 to 2 ms, and heartbeats must be
 * sent in between.
 */
const STARTS_PER_ITERATION_MAX = 8;

interface ActiveHandshake {
  bytesRead: number;
  checks: number;
  idleChecks: number;
}

/**
 * Limits concurrent TLS handshakes, because all clients reconnect at once after a leader change.
 * Waiting connections are served round-robin by IP address, so that one machine cannot starve the
 * others. The port's connection limit also limits the length of the queue.
 */
export class HandshakeQueue {
  readonly #begin: (socket: Socket) => void;
  readonly #limits: HandshakeLimits;
  readonly #waiting = new Map<string, Set<Socket>>();
  readonly #active = new Map<Socket, ActiveHandshake>();
  #timer: NodeJS.Timeout | undefined;
  #isScheduled = false;

  constructor(begin: (socket: Socket) => void, limits = LIMITS) {
    this.#begin = begin;
    this.#limits = limits;
  }

  add(socket: Socket): void {
    const address = socket.remoteAddress ?? '';
    this.#waiting.getOrInsertComputed(address, () => new Set<Socket>()).add(socket);
    socket.once('close', () => {
      const sockets = this.#waiting.get(address);
      if (sockets?.delete(socket) === true && sockets.size === 0) this.#waiting.delete(address);
      this.done(socket);
    });
    this.#schedule();
  }

  /** Releases the slot of a handshake that has completed or failed. */
  done(socket: Socket): void {
    if (this.#active.delete(socket)) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0 || this.#active.size >= this.#limits.activeMax) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      const slots = Math.min(STARTS_PER_ITERATION_MAX, this.#limits.activeMax - this.#active.size);
      for (let begun = 0; begun < slots; begun++) this.#beginNext();
      this.#schedule();
    });
  }

  #beginNext(): void {
    const [[address, sockets] = ['', new Set<Socket>()]] = this.#waiting;
    const [socket] = sockets;
    if (socket === undefined) return;
    sockets.delete(socket);
    this.#waiting.delete(address);
    if (sockets.size > 0) this.#waiting.set(address, sockets);
    if (socket.destroyed) return;
    this.#active.set(socket, { bytesRead: socket.bytesRead, checks: 0, idleChecks: 0 });
    this.#timer ??= setInterval(() => this.#check(), this.#limits.checkIntervalMs).unref();
    this.#begin(socket);
  }

  /**
   * Aborts stalled handshakes while others are waiting. Aborting simply the oldest would be wrong,
   * because it may be about to complete.
   */
  #check(): void {
    const { idleChecksMax, checksMax, activeMax } = this.#limits;
    const isCongested = this.#waiting.size > 0 && this.#active.size > activeMax / 2;
    for (const [socket, handshake] of this.#active) {
      handshake.checks += 1;
      handshake.idleChecks = socket.bytesRead === handshake.bytesRead ? handshake.idleChecks + 1 : 0;
      handshake.bytesRead = socket.bytesRead;
      if (isCongested && (handshake.idleChecks > idleChecksMax || handshake.checks > checksMax)) socket.destroy();
    }
    if (this.#active.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
