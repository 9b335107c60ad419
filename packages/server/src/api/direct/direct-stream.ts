import type { ConnectError } from '@connectrpc/connect';
import type { EncodedBatch } from '../../coordination/watch/shared-events.ts';
import { batchFrameHead } from '../rpc/watch-event-frames.ts';
import type { RpcStream, RpcStreamEvents } from '../rpc/rpc-stream.ts';

/** Unsent bytes in the socket at which the connection's streams stop being writable. */
export const BUFFERED_BYTES_MAX = 256 * 1024;
/**
 * Unsent bytes in the socket at which the server stops reading requests, so that a client that does
 * not read its responses cannot make them pile up.
 */
export const HIGH_WATER_BYTES = 4 * 1024 * 1024;

/** The operations that a `DirectStream` needs from its connection. */
export interface StreamCarrier {
  /** False while the socket's send buffer is full or the connection is closed. */
  readonly isWritable: boolean;
  send(id: number, frame: Uint8Array): void;
  /** Stops reading from the whole connection until this stream calls `resume`. */
  pause(id: number): void;
  resume(id: number): void;
  end(id: number, error: ConnectError | undefined): void;
}

/** A streaming call on a direct connection. */
export class DirectStream implements RpcStream {
  readonly detectsClientGone = true;
  readonly remoteAddress: string | undefined;
  readonly #carrier: StreamCarrier;
  readonly #id: number;
  #events: RpcStreamEvents | undefined;
  /** Set when `writable` has returned false, so that `onWritable` is reported at the next drain. */
  #wasFull = false;
  #isOver = false;

  constructor(carrier: StreamCarrier, id: number, remoteAddress?: string) {
    this.remoteAddress = remoteAddress;
    this.#carrier = carrier;
    this.#id = id;
  }

  open(events: RpcStreamEvents): void {
    this.#events = events;
  }

  get writable(): boolean {
    const isWritable = !this.#isOver && this.#carrier.isWritable;
    if (!isWritable) this.#wasFull = true;
    return isWritable;
  }

  send(frame: Uint8Array): void {
    if (!this.#isOver) this.#carrier.send(this.#id, frame);
  }

  sendBatch(batch: EncodedBatch, ids: readonly number[]): void {
    this.send(batchFrameHead(batch, ids));
    this.send(batch.body);
  }

  pause(): void {
    if (!this.#isOver) this.#carrier.pause(this.#id);
  }

  resume(): void {
    if (!this.#isOver) this.#carrier.resume(this.#id);
  }

  end(error?: ConnectError): void {
    if (!this.#isOver) this.#carrier.end(this.#id, error);
  }

  // The following methods are called by the connection.

  onMessage(message: Uint8Array): void {
    if (!this.#isOver) this.#events?.onMessage(message);
  }

  onHalfClose(): void {
    if (!this.#isOver) this.#events?.onEnd();
  }

  onWritable(): void {
    if (!this.#wasFull || this.#isOver) return;
    this.#wasFull = false;
    this.#events?.onWritable();
  }

  /**
   * The call is over: the client disconnected or cancelled it, or the server finished it. `onClose`
   * is delivered asynchronously, like the `close` event of an HTTP/2 stream.
   */
  onGone(isClientGone = false): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const events = this.#events;
    this.#events = undefined;
    queueMicrotask(() => events?.onClose(isClientGone));
  }
}
