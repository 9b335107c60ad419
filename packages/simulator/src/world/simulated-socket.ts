import { EventEmitter } from 'node:events';
import type { VirtualProcess } from '@zkl/testing/virtual-time';
import type { WorldBounds } from './random-buffer-limits.ts';
import type { Party, Wire, WireEnd, WorldNetwork } from './network.ts';

/** The sizes of a socket's send buffer and receive buffer. */
type SocketBounds = Pick<WorldBounds, 'socketBytesMax' | 'receivedBytesMax'>;

/** The local and remote addresses that a socket reports. */
export interface SocketAddresses {
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
}

/**
 * A TCP socket in virtual time, with the part of `net.Socket` that peer connections use. It is not
 * a Node.js stream, because those schedule callbacks on the real event loop, which would run as
 * part of the wrong simulated process.
 */
export class SimulatedSocket extends EventEmitter implements WireEnd {
  readonly process: VirtualProcess;
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  connecting: boolean;
  destroyed = false;
  closed = false;
  writableLength = 0;
  /** When the other end wrote the newest bytes that were emitted, in virtual time. */
  inputSentAt = 0;
  readonly #party: Party;
  readonly #wire: Wire;
  readonly #network: WorldNetwork;
  readonly #bounds: SocketBounds;
  #other: SimulatedSocket | undefined;
  #isFlowing: boolean | undefined;
  /** The receive buffer. `isAcknowledged` is true if the sender knows that the bytes arrived. */
  #received: { readonly bytes: Buffer; readonly sentAt: number; readonly isAcknowledged: boolean }[] = [];
  #receivedBytes = 0;
  #hasEnded = false;
  #isEnding = false;
  #needsDrain = false;
  #unsent: Buffer[] = [];

  constructor(
    process: VirtualProcess,
    party: Party,
    wire: Wire,
    network: WorldNetwork,
    addresses: SocketAddresses,
    bounds: SocketBounds,
    connecting: boolean,
  ) {
    super();
    this.process = process;
    this.#party = party;
    this.#wire = wire;
    this.#network = network;
    this.#bounds = bounds;
    this.localAddress = addresses.localAddress;
    this.localPort = addresses.localPort;
    this.remoteAddress = addresses.remoteAddress;
    this.remotePort = addresses.remotePort;
    this.connecting = connecting;
    wire.join(party, this);
  }

  get writableNeedDrain(): boolean {
    return this.#needsDrain;
  }

  get writableEnded(): boolean {
    return this.#isEnding;
  }

  /** Links this socket to the other end, which completes a pending connect. */
  join(other: SimulatedSocket): void {
    this.#other = other;
    if (!this.connecting || this.destroyed) return;
    this.connecting = false;
    this.emit('connect');
    const unsent = this.#unsent;
    this.#unsent = [];
    for (const bytes of unsent) this.#send(bytes);
    if (this.#isEnding) this.#sendEnd();
  }

  /** Fails the connection attempt with this error code. */
  fail(code: string): void {
    this.destroy(Object.assign(new Error(code), { code }));
  }

  override on(event: string, listener: (...values: unknown[]) => void): this {
    super.on(event, listener);
    if (event === 'data' && this.#isFlowing === undefined) this.resume();
    return this;
  }

  pause(): this {
    this.#isFlowing = false;
    return this;
  }

  resume(): this {
    if (this.#isFlowing === true) return this;
    this.#isFlowing = true;
    this.process.soon(() => this.#flow());
    return this;
  }

  write(chunk: Uint8Array): boolean {
    if (this.destroyed || this.#isEnding) return false;
    // The writer may use its buffer again as soon as this returns.
    const bytes = Buffer.from(chunk);
    this.writableLength += bytes.byteLength;
    if (this.connecting) this.#unsent.push(bytes);
    else this.#send(bytes);
    this.#needsDrain = this.writableLength >= this.#bounds.socketBytesMax;
    return !this.#needsDrain;
  }

  end(): this {
    if (this.#isEnding || this.destroyed) return this;
    this.#isEnding = true;
    if (!this.connecting) this.#sendEnd();
    return this;
  }

  destroySoon(): void {
    this.end();
    this.process.soon(() => this.destroy());
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    this.#received = [];
    this.#wire.close(this.#party);
    this.process.soon(() => {
      this.closed = true;
      if (error !== undefined) this.emit('error', error);
      this.emit('close');
    });
    return this;
  }

  onLost(): void {
    if (!this.#hasEnded) this.destroy(Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }));
    else this.destroy();
  }

  cork(): void {
    // Corking is not simulated: every write is sent separately.
  }

  uncork(): void {
    // Corking is not simulated, so there is nothing to flush.
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  #send(bytes: Buffer): void {
    const { now } = this.process.machine.queue;
    for (const piece of this.#pieces(bytes)) {
      this.#wire.send(
        this.#party,
        (start, end) => this.#other!.#receive(piece.subarray(start, end), now),
        piece.length,
      );
    }
  }

  #sendEnd(): void {
    this.#wire.send(this.#party, () => this.#other!.#receiveEnd());
    this.process.soon(() => this.emit('finish'));
  }

  /** Returns the bytes in one piece, or split at random positions. */
  #pieces(bytes: Buffer): readonly Buffer[] {
    const { random } = this.process.machine;
    if (bytes.byteLength < 2 || !random.chance(this.#network.settings.splitRate)) return [bytes];
    const at = random.between(1, bytes.byteLength - 1);
    return [bytes.subarray(0, at), ...this.#pieces(bytes.subarray(at))];
  }

  #receive(bytes: Buffer, sentAt: number): void {
    if (this.destroyed) return;
    this.#receivedBytes += bytes.byteLength;
    const isAcknowledged = this.#receivedBytes <= this.#bounds.receivedBytesMax;
    this.#received.push({ bytes, sentAt, isAcknowledged });
    if (isAcknowledged) this.#acknowledge(bytes.byteLength);
    if (this.#isFlowing === true) this.#flow();
  }

  #receiveEnd(): void {
    if (this.destroyed) return;
    this.#hasEnded = true;
    if (this.#isFlowing === true) this.#flow();
  }

  #flow(): void {
    while (this.#isFlowing === true && !this.destroyed) {
      const next = this.#received.shift();
      if (next === undefined) break;
      const { bytes, sentAt, isAcknowledged } = next;
      this.inputSentAt = sentAt;
      this.#receivedBytes -= bytes.byteLength;
      if (!isAcknowledged) this.#acknowledge(bytes.byteLength);
      this.emit('data', bytes);
    }
    if (!this.#hasEnded || this.#received.length > 0 || this.#isFlowing !== true || this.destroyed) return;
    this.emit('end');
    // Half-open connections are not supported.
    this.destroy();
  }

  /** Acknowledges received bytes, which frees space in the sender's buffer. */
  #acknowledge(bytes: number): void {
    this.#wire.send(this.#party, () => this.#other!.#onTaken(bytes));
  }

  #onTaken(bytes: number): void {
    this.writableLength -= bytes;
    if (!this.#needsDrain || this.writableLength > 0 || this.destroyed) return;
    this.#needsDrain = false;
    this.emit('drain');
  }
}
