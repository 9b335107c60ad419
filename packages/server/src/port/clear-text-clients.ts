import type { Socket } from 'node:net';

const ADDRESSES_TOLD_MAX = 16;

/** The clients of a port that speak no TLS. */
export interface ClearText {
  /** Their connections that are open now. */
  readonly clients: number;
  /** Where these come from: 16 addresses at most. */
  readonly from: readonly string[];
  /** Their connections since the start. It tells of clients that come and go. */
  readonly total: number;
}

/** Counts who would be shut out if TLS were required. */
export class ClearTextClients {
  readonly #byAddress = new Map<string, number>();
  #open = 0;
  #total = 0;

  /** Counts the connection until it closes. */
  add(socket: Socket): void {
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)/, '');
    this.#total += 1;
    this.#count(address, 1);
    socket.once('close', () => this.#count(address, -1));
  }

  read(): ClearText {
    const from: string[] = [];
    for (const address of this.#byAddress.keys()) if (from.push(address) === ADDRESSES_TOLD_MAX) break;
    return { clients: this.#open, from, total: this.#total };
  }

  #count(address: string, change: number): void {
    this.#open += change;
    const count = (this.#byAddress.get(address) ?? 0) + change;
    if (count === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, count);
  }
}
