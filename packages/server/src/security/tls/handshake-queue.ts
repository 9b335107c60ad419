import type { Socket } from 'node:net';

/** What handshakes may take. Times are counted in looks, so a busy server blames no client. */
export interface HandshakeLimits {
  /** Handshakes under way; more connections wait unread. */
  readonly underWayMax: number;
  readonly lookMs: number;
  /** While others wait, a handshake gives way that is silent, or under way, for so many looks. */
  readonly silentLooksMax: number;
  readonly looksMax: number;
}

const LIMITS: HandshakeLimits = { underWayMax: 128, lookMs: 500, silentLooksMax: 4, looksMax: 12 };

/** Each takes a millisecond or two, and heartbeats must get their turn between them. */
const BEGUN_PER_TURN_MAX = 8;

interface UnderWay {
  bytesRead: number;
  looks: number;
  silentLooks: number;
}

/**
 * Gives connections their turn for a handshake: after a change of leader all clients come at once.
 * Addresses take turns, so one machine with many connections keeps no other one waiting. The port's
 * bound of connections is the bound of those that wait.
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

  /** The handshake is over, and its place is free. */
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

  /** The oldest would be the wrong one to end: it may be about to be done. */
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
