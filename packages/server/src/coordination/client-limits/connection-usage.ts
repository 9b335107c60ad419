import type { Writable } from 'node:stream';
import { unpooled } from '../../base/unpooled.ts';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { Permit } from '../../security/auth/permit.ts';
import type { Owner } from './per-owner-accounting.ts';

/** A property instead of a WeakMap, because node:http2 exposes only proxies of its sockets. */
export const CHARGES = Symbol('holding');

/** A socket of the port. The port sets its holding before any protocol reads from it. */
export interface ChargedSocket {
  [CHARGES]?: ConnectionCharges | undefined;
  readonly remoteAddress?: string | undefined;
}

/** A watch event that is sent to many clients is in memory once, so only the first one pays. */
const chargedFrames = new WeakSet<Uint8Array>();
/** The objects of a waiting write, and those of its frame. They far outweigh a small event. */
const WRITE_BYTES = 160;
const FRAME_BYTES = 256;

/**
 * What one connection or call has charged to its owner.
 *
 * Streams and watches are refused before they take memory. A buffer already exists when its size is
 * known, so beyond the budget the owner with the most buffered bytes loses the connection or call
 * that has been stalled the longest.
 */
export class ConnectionCharges {
  owner: Owner;
  /** Closes the connection or call. It must not call back into the server synchronously. */
  close: () => void;
  /** True for a connection that was admitted from the reserve. */
  isInReserve = false;
  /** The name of the limit that has this reserve, unless it is a usual limit on connections. */
  reservedLimitName: string | undefined;
  readonly #held = { connections: 0, memoryBytes: 0, bufferedBytes: 0 };
  #hasEnded = false;

  constructor(owner: Owner, close: () => void) {
    this.owner = owner;
    this.close = close;
  }

  /** Charges `amount`, or releases it if it is negative. */
  add(limit: 'connections' | 'memoryBytes' | 'bufferedBytes', amount: number): void {
    if (this.#hasEnded || amount === 0) return;
    const { owner } = this;
    this.#held[limit] += amount;
    owner.add(limit, amount);
    if (limit !== 'bufferedBytes') return;
    if (amount < 0) owner.buffering.delete(this);
    if (this.#held.bufferedBytes > 0) owner.buffering.add(this);
    while (amount > 0 && owner.table.total.bufferedBytes > owner.table.bufferedBytesMax) {
      const largest = owner.table.largest('bufferedBytes') ?? owner;
      largest.refuse('bufferedBytes', undefined);
      const [oldest] = largest.buffering;
      if (oldest === undefined) return;
      oldest.evict();
    }
  }

  /** Charges the memory of a stream or watch, unless it does not fit. */
  take(bytes: number, permit: Permit | undefined): Failure | undefined {
    if (!this.owner.fits('memoryBytes', bytes)) return this.owner.refuse('memoryBytes', permit);
    this.add('memoryBytes', bytes);
    return undefined;
  }

  setBuffered(bytes: number): void {
    this.add('bufferedBytes', bytes - this.#held.bufferedBytes);
  }

  /** Writes a frame, and charges its memory for as long as it waits in `output`. */
  write(output: Writable, frame: Uint8Array): void {
    if (output.writableLength === 0 && frame.byteLength < output.writableHighWaterMark) return void output.write(frame);
    const kept = unpooled(frame);
    let bytes = 0;
    output.write(kept, () => this.add('bufferedBytes', -bytes));
    if (output.writableLength === 0) return;
    bytes = WRITE_BYTES + (chargedFrames.has(kept) ? 0 : FRAME_BYTES + kept.byteLength);
    chargedFrames.add(kept);
    this.add('bufferedBytes', bytes);
  }

  /**
   * Moves a connection from its address to its first named caller. Fails if it was admitted only
   * because the address holds little, and the caller does not.
   */
  identify(permit: Permit | undefined): Failure | undefined {
    if (permit === undefined || this.owner.caller !== '' || this.#hasEnded) return undefined;
    const next = this.owner.table.of(permit);
    if (next.caller === '') return undefined;
    const { connections, memoryBytes, bufferedBytes } = this.#held;
    const { max, total } = next.table;
    if (this.isInReserve && !next.mayUseReserve('connections', 1))
      return next.refuse('connections', permit, this.reservedLimitName);
    if (memoryBytes > 0 && total.memoryBytes > max.memoryBytes && !next.mayUseReserve('memoryBytes', memoryBytes))
      return next.refuse('memoryBytes', permit);
    this.#release();
    this.owner = next;
    this.add('connections', connections);
    this.add('memoryBytes', memoryBytes);
    this.add('bufferedBytes', bufferedBytes);
    return undefined;
  }

  evict(): void {
    this.end();
    this.close();
  }

  /** Releases everything. Later charges are ignored. */
  end(): void {
    this.#release();
    this.#hasEnded = true;
  }

  #release(): void {
    this.add('connections', -this.#held.connections);
    this.add('memoryBytes', -this.#held.memoryBytes);
    this.setBuffered(0);
  }
}
