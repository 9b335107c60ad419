import { EventEmitter } from 'node:events';
import type { ClientSocket } from '../host-interface.ts';
import { RawClient } from './raw-client.ts';

/** The server's end of a connection in memory, with a `RawClient` at the other end. */
export class MemorySocket extends EventEmitter implements ClientSocket {
  readonly client = new RawClient((bytes) => this.receive(bytes));
  readonly remoteAddress: string;
  /** Everything that the server has written, one item for each write. */
  readonly writes: Uint8Array[] = [];
  writableLength = 0;
  isPaused = true;
  isDestroyed = false;
  readonly #onFirstBytes: (head: Buffer) => void;
  readonly #deliver: (bytes: Uint8Array) => void;
  #input: (Buffer | 'end')[] = [];
  #unread: Uint8Array[] | undefined;
  #isAccepted = false;
  #isEnded = false;

  /** @param isRaw - If true, the server's output is only recorded, and not passed to `client`. */
  constructor(remoteAddress: string, isRaw: boolean, onFirstBytes: (head: Buffer) => void) {
    super();
    this.remoteAddress = remoteAddress;
    this.#onFirstBytes = onFirstBytes;
    this.#deliver = isRaw ? () => undefined : (bytes) => this.client.onData(bytes);
  }

  /** Passes bytes from the client to the server, or the end of the client's output. */
  receive(input: Buffer | 'end'): void {
    if (this.#isAccepted || input === 'end') {
      this.#input.push(input);
      this.#flow();
    } else {
      this.#isAccepted = true;
      this.#onFirstBytes(input);
    }
  }

  /** Makes the server's output pile up in the socket until `startReading` is called. */
  stopReading(): void {
    this.#unread ??= [];
  }

  startReading(): void {
    const unread = this.#unread ?? [];
    this.#unread = undefined;
    this.writableLength = 0;
    if (this.isDestroyed) return;
    for (const bytes of unread) this.#deliver(bytes);
    if (this.#isEnded) this.destroy();
    else if (unread.length > 0) this.emit('drain');
  }

  write(bytes: Uint8Array): boolean {
    if (this.isDestroyed || this.#isEnded) return false;
    this.writes.push(bytes);
    if (this.#unread === undefined) this.#deliver(bytes);
    else this.writableLength += bytes.length;
    this.#unread?.push(bytes);
    return this.#unread === undefined;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    queueMicrotask(() => this.#flow());
  }

  end(): void {
    this.#isEnded = true;
    if (this.#unread === undefined) this.destroy();
  }

  destroy(): void {
    if (this.isDestroyed) return;
    this.isDestroyed = true;
    this.#input = [];
    this.client.onClose();
    queueMicrotask(() => this.emit('close'));
  }

  #flow(): void {
    while (!this.isPaused && this.#input.length > 0) {
      const input = this.#input.shift()!;
      if (input === 'end') this.emit('end');
      else this.emit('data', input);
    }
  }
}
