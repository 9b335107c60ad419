import type { EventEmitter } from 'node:events';
import { reserveOf } from '@zkl/wire';
import { anonymousBytes, cachedMemoryBytes } from '../../options/memory-warnings.ts';

/** A TLS connection with a session. `clientMemory` covers only its small part on the heap. */
const CONNECTION_BYTES = 80 * 1024;
/** The same, with space for the reserve of connections and for garbage. */
const PADDED_CONNECTION_BYTES = 100 * 1024;
/** The memory of a server that has neither clients nor data. */
const EMPTY_SERVER_BYTES = 128 << 20;
/** Even the smallest server admits as many connections as fit into this. */
const CLIENT_BYTES_MIN = 128 << 20;
/** The shares of the memory limit from which only the reserve is left, and at which it ends. */
const FULL_SHARE = 0.9;
const RESERVE_SHARE = 0.95;

/** Who may have a further connection: any client, one that may use the reserve, or nobody. */
export type Capacity = 'free' | 'reserve' | 'none';

/**
 * The default limit allows more TLS connections than a small server has memory for. Their size
 * depends on the clients, so beyond a cautious estimate the measured memory decides.
 */
export class TlsMemory {
  readonly #limitBytes: () => number;
  readonly #usedBytes: () => number;
  #count = 0;
  /** The most connections that have fit. Closed ones leave their memory resident, for reuse. */
  #fitted = 0;

  constructor(limitBytes: () => number = cachedMemoryBytes(), usedBytes: () => number = anonymousBytes) {
    this.#limitBytes = limitBytes;
    this.#usedBytes = usedBytes;
  }

  /** @param pending - The connections that have yet to allocate, such as queued handshakes. */
  capacity(pending: number): Capacity {
    const limitBytes = this.#limitBytes();
    const clientBytes = Math.max(CLIENT_BYTES_MIN, limitBytes - EMPTY_SERVER_BYTES);
    const estimate = Math.floor(clientBytes / PADDED_CONNECTION_BYTES);
    if (this.#count < Math.max(estimate, this.#fitted)) return 'free';
    const share = (this.#usedBytes() + pending * CONNECTION_BYTES) / limitBytes;
    if (share < FULL_SHARE) {
      this.#fitted = this.#count + 1;
      return 'free';
    }
    return share < RESERVE_SHARE || this.#count < estimate + reserveOf(estimate) ? 'reserve' : 'none';
  }

  /** Counts a client's TLS connection until it closes. */
  add(socket: EventEmitter): void {
    this.#count += 1;
    socket.once('close', () => (this.#count -= 1));
  }
}
