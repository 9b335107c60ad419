import type { Socket } from 'node:net';
import type { ClearText } from '../../security/tls/tls-status.ts';

const ADDRESSES_REPORTED_MAX = 16;

/**
 * Counts the client connections without TLS, so that an operator can see which clients would be
 * locked out by requiring it.
 */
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
    for (const address of this.#byAddress.keys()) if (from.push(address) === ADDRESSES_REPORTED_MAX) break;
    return { clients: this.#open, from, total: this.#total };
  }

  #count(address: string, change: number): void {
    this.#open += change;
    const count = (this.#byAddress.get(address) ?? 0) + change;
    if (count === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, count);
  }
}
