import { AsyncResource } from 'node:async_hooks';
import { Duplex } from 'node:stream';
import type { NetworkGate } from './network-gate.ts';

/** The local and remote addresses of a socket. */
export interface SocketEnds {
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
}

type WriteDone = (error?: Error | null) => void;

/**
 * One end of an in-memory connection. It implements the part of net.Socket that node:http,
 * node:http2 and peer connections use. Bytes are copied and delivered through a gate, in order and
 * asynchronously. An end that does not read applies back-pressure to the writer.
 */
export class MemorySocket extends Duplex {
  readonly localAddress: string;
  readonly localPort: number;
  readonly remoteAddress: string;
  readonly remotePort: number;
  bytesRead = 0;
  bytesWritten = 0;
  /** True until the other end has accepted the connection. Writes are queued meanwhile. */
  connecting: boolean;
  readonly #out: NetworkGate;
  /** As with a real socket, events run in the async context of the code that created it. */
  readonly #scope = new AsyncResource('zkl.socket');
  #other: MemorySocket | undefined;
  #unsent: (() => void)[] = [];
  #heldUp: WriteDone | undefined;
  #isReset = false;
  #closesAtEnd = false;

  /** @param out - The gate that this end's writes pass through. */
  constructor(ends: SocketEnds, out: NetworkGate, connecting: boolean) {
    super({ allowHalfOpen: false });
    this.localAddress = ends.localAddress;
    this.localPort = ends.localPort;
    this.remoteAddress = ends.remoteAddress;
    this.remotePort = ends.remotePort;
    this.connecting = connecting;
    this.#out = out;
  }

  /** Links this end to the other end, and sends the writes that were queued while connecting. */
  join(other: MemorySocket): void {
    this.#other = other;
    if (!this.connecting) return;
    this.connecting = false;
    this.emit('connect');
    this.emit('ready');
    const unsent = this.#unsent;
    this.#unsent = [];
    for (const send of unsent) send();
  }

  /**
   * Closes the socket as the OS does for a killed process: the other end gets a connection reset.
   */
  reset(): void {
    this.#isReset = true;
    this.destroy();
  }

  /**
   * Makes the socket close at end of input instead of emitting `end`. On `end`, the wrapper that
   * node:http2 puts around streams other than net.Socket starts closing its own side, and it
   * crashes the process with ERR_INTERNAL_ASSERTION if the session writes before that has finished.
   */
  closeAtEnd(): this {
    this.#closesAtEnd = true;
    return this;
  }

  override emit(event: string | symbol, ...values: unknown[]): boolean {
    if (event !== 'end' || !this.#closesAtEnd)
      return this.#scope.runInAsyncScope(() => super.emit(event as 'data', ...values));
    this.destroy();
    return true;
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

  address(): { address: string; family: string; port: number } {
    return { address: this.localAddress, family: 'IPv4', port: this.localPort };
  }

  /** Closes the socket once all data is written. */
  destroySoon(): void {
    if (this.writable) this.end();
    if (this.writableFinished) this.destroy();
    else this.once('finish', () => this.destroy());
  }

  override _read(): void {
    const heldUp = this.#heldUp;
    this.#heldUp = undefined;
    heldUp?.();
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, onDone: WriteDone): void {
    const done: WriteDone = (error) => this.#scope.runInAsyncScope(onDone, undefined, error);
    // Copy the bytes, because the writer may reuse its buffer once the write completes.
    const bytes = Buffer.from(chunk);
    this.bytesWritten += bytes.byteLength;
    this.#send((other) => other.#receive(bytes, done), done);
  }

  override _writev(chunks: { chunk: Buffer; encoding: BufferEncoding }[], done: WriteDone): void {
    this._write(Buffer.concat(chunks.map(({ chunk }) => chunk)), 'utf8', done);
  }

  override _final(done: WriteDone): void {
    this.#send((other) => {
      if (!other.destroyed) other.push(null);
      done();
    }, done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const other = this.#other;
    const heldUp = this.#heldUp;
    this.#heldUp = undefined;
    // Complete any write of the other end that was waiting for this end to read.
    heldUp?.();
    if (other !== undefined) this.#farewell(other, this.#isReset || error !== null);
    done(error);
  }

  /**
   * Notifies the other end that this end was destroyed: with a reset, or with end of input unless
   * that was already sent.
   */
  #farewell(other: MemorySocket, isReset: boolean): void {
    const wasEnded = this.writableFinished;
    this.#out.pass(() => {
      if (other.destroyed) return;
      if (isReset) other.destroy(resetError());
      else if (!wasEnded) other.push(null);
    });
  }

  #send(deliver: (other: MemorySocket) => void, done: WriteDone): void {
    const send = (): void => {
      this.#out.pass(() => {
        const other = this.#other;
        if (other === undefined || other.destroyed) done(this.destroyed ? null : brokenPipe());
        else deliver(other);
      });
    };
    if (this.connecting) this.#unsent.push(send);
    else send();
  }

  #receive(bytes: Buffer, done: WriteDone): void {
    this.bytesRead += bytes.byteLength;
    if (this.push(bytes)) done();
    else this.#heldUp = done;
  }
}

function resetError(): Error {
  return Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET', syscall: 'read' });
}

function brokenPipe(): Error {
  return Object.assign(new Error('write EPIPE'), { code: 'EPIPE', syscall: 'write' });
}
