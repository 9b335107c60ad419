import type { Socket } from 'node:net';

/**
 * Limits on TLS handshakes. Timeouts are counted in periodic checks instead of elapsed time, so
 * that a stalled server does not time out its clients.
 */
export interface HandshakeLimits {
  /** Maximum number of concurrent handshakes. Further connections wait without being read. */
  readonly underWayMax: number;
  readonly lookMs: number;
  /**
   * While connections are waiting, a handshake is aborted after this many checks without receiving
   * data, or after `looksMax` checks in total.
   */
  readonly silentLooksMax: number;
  readonly looksMax: number;
}

const LIMITS: HandshakeLimits = { underWayMax: 128, lookMs: 500, silentLooksMax: 4, looksMax: 12 };

/**
 * Handshakes started per event loop iteration. Each blocks for 1 to 2 ms, and heartbeats must be
 * sent in between.
 */
const BEGUN_PER_TURN_MAX = 8;

interface UnderWay {
  bytesRead: number;
  looks: number;
  silentLooks: number;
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
  readonly #underWay = new Map<Socket, UnderWay>();
  #timer: NodeJS.Timeout | undefined;
  #isScheduled = false;

  constructor(begin: (socket: Socket) => void, limits = LIMITS) {
    this.#begin = begin;
    this.#limits = limits;
  }

  add(socket: Socket): void {
    const address = socket.remoteAddress ?? '';
    this.#waiting.set(address, (this.#waiting.get(address) ?? new Set<Socket>()).add(socket));
    socket.once('close', () => {
      const sockets = this.#waiting.get(address);
      if (sockets?.delete(socket) === true && sockets.size === 0) this.#waiting.delete(address);
      this.done(socket);
    });
    this.#schedule();
  }

  /** Releases the slot of a handshake that has completed or failed. */
  done(socket: Socket): void {
    if (this.#underWay.delete(socket)) this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0 || this.#underWay.size >= this.#limits.underWayMax) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      const places = Math.min(BEGUN_PER_TURN_MAX, this.#limits.underWayMax - this.#underWay.size);
      for (let begun = 0; begun < places; begun++) this.#beginNext();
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
    this.#underWay.set(socket, { bytesRead: socket.bytesRead, looks: 0, silentLooks: 0 });
    this.#timer ??= setInterval(() => this.#look(), this.#limits.lookMs).unref();
    this.#begin(socket);
  }

  /**
   * Aborts stalled handshakes while others are waiting. Aborting simply the oldest would be wrong,
   * because it may be about to complete.
   */
  #look(): void {
    const { silentLooksMax, looksMax, underWayMax } = this.#limits;
    const isCrowded = this.#waiting.size > 0 && this.#underWay.size > underWayMax / 2;
    for (const [socket, handshake] of this.#underWay) {
      handshake.looks += 1;
      handshake.silentLooks = socket.bytesRead === handshake.bytesRead ? handshake.silentLooks + 1 : 0;
      handshake.bytesRead = socket.bytesRead;
      if (isCrowded && (handshake.silentLooks > silentLooksMax || handshake.looks > looksMax)) socket.destroy();
    }
    if (this.#underWay.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
