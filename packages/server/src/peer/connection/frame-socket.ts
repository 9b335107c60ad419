import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { FrameReader } from '../frames/frame-reader.ts';
import { FrameWriter } from '../frames/frame-writer.ts';
import { encodeRefusal } from '../messages/handshake-codec.ts';
import { PeerError, peerErrorOf, REFUSAL_CODES, type RefusalCode } from '../peer-error.ts';

/**
 * How long a closing connection stays open, so that the peer can read the last frames, such as the
 * reason for a refusal.
 */
const LINGER_MS = 1_000;

/**
 * Sends and receives frames on a socket. Frames that are written synchronously are batched into one
 * socket write, in a microtask. The socket is paused whenever no frame handler is set, which
 * applies backpressure to the peer.
 */
export class FrameSocket {
  readonly writer = new FrameWriter();
  /** The peer's IP address and port, for log messages. */
  readonly remote: string;
  /**
   * The TLS channel binding: bytes known only to the two ends of this TLS connection. Empty without
   * TLS. The handshake's HMACs cover it, so a man in the middle cannot relay them, even with a
   * trusted certificate.
   */
  readonly binding: Buffer;
  /** Set whenever data arrives. The liveness check resets it once per ping interval. */
  hasReceived = false;
  /** Called when data has arrived that ends inside a frame, with that frame's bytes so far. */
  onPartialFrame: ((bytes: number) => void) | undefined;
  /** Called at the start of a scheduled flush, to add frames to the same socket write. */
  beforeFlush: (() => void) | undefined;
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  readonly #bufferedBytesMax: number;
  #onFrame: ((frame: Buffer) => void) | undefined;
  #onClosed = new Set<(error: PeerError) => void>();
  #onNextData: (() => void) | undefined;
  #error: PeerError | undefined;
  #draining = false;
  #flushQueued = false;

  /** @param head - Bytes of the first frames that were already read from the socket. */
  constructor(
    socket: Socket,
    limits: { readonly frameBytesMax: number; readonly bufferedBytesMax: number },
    head?: Buffer,
  ) {
    this.#socket = socket;
    this.#reader = new FrameReader(limits.frameBytesMax);
    this.#bufferedBytesMax = limits.bufferedBytesMax;
    this.remote = `${socket.remoteAddress ?? '?'}:${socket.remotePort ?? 0}`;
    this.binding = bindingOf(socket);
    if (head !== undefined) this.#reader.push(head);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 10_000);
    socket.pause();
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', (error) =>
      this.#closed(new PeerError('LINK_CLOSED', `the peer connection failed: ${error.message}`, { cause: error })),
    );
    // A half-closed peer connection is useless, so close it fully even if the socket allows
    // half-open connections.
    socket.on('end', () => this.close(new PeerError('LINK_CLOSED', 'the peer closed the connection')));
    socket.on('close', () => this.#closed(new PeerError('LINK_CLOSED', 'the peer connection was closed')));
    if (socket.destroyed) this.#closed(new PeerError('LINK_CLOSED', 'the peer connection was closed'));
  }

  /** The reason why the connection closed, or undefined while it is open. */
  get error(): PeerError | undefined {
    return this.#error;
  }

  /** The number of outgoing bytes that have not been passed to the kernel yet. */
  get bufferedBytes(): number {
    return this.writer.queuedBytes + this.#socket.writableLength;
  }

  set frameBytesMax(bytes: number) {
    this.#reader.bytesMax = bytes;
  }

  /**
   * Starts or resumes reading. Calls `onFrame` for every frame, beginning with those already
   * buffered.
   */
  read(onFrame: (frame: Buffer) => void): void {
    this.#onFrame = onFrame;
    this.#drain();
    if (this.#onFrame !== undefined && this.#error === undefined) this.#socket.resume();
  }

  /**
   * Pauses reading, so that TCP flow control eventually blocks the sender. While paused, a close by
   * the peer goes unnoticed.
   */
  hold(): void {
    this.#onFrame = undefined;
    this.#socket.pause();
  }

  /**
   * Reads exactly one frame and pauses again. If the connection closes first, rejects with the
   * reason.
   */
  nextFrame(): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const unsubscribe = this.onClosed(reject);
      if (this.#error !== undefined) return;
      this.read((frame) => {
        this.hold();
        unsubscribe();
        resolve(frame);
      });
    });
  }

  /**
   * Calls `callback` once when the connection closes, or in a microtask if it is already closed.
   * Returns a function that removes the callback.
   */
  onClosed(callback: (error: PeerError) => void): () => void {
    const error = this.#error;
    if (error === undefined) this.#onClosed.add(callback);
    else queueMicrotask(() => callback(error));
    return () => void this.#onClosed.delete(callback);
  }

  /** Sets a one-shot callback for the next time data arrives. Undefined removes it. */
  onNextData(callback: (() => void) | undefined): void {
    this.#onNextData = callback;
  }

  /**
   * Schedules a microtask that sends the written frames. If more than `bufferedBytesMax` bytes are
   * waiting by then, the connection is closed with `SLOW_PEER` instead.
   */
  flushSoon(): void {
    if (this.#flushQueued) return;
    this.#flushQueued = true;
    queueMicrotask(() => {
      this.beforeFlush?.();
      // The limit is checked in the microtask, so that a caller is never notified of a disconnect
      // while it is still in the middle of sending.
      if (this.bufferedBytes > this.#bufferedBytesMax) this.close(this.#tooSlow());
      else this.flush();
    });
  }

  #tooSlow(): PeerError {
    const detail = `${this.bufferedBytes} bytes are waiting to be sent, and the limit is ${this.#bufferedBytesMax}`;
    return new PeerError('SLOW_PEER', `disconnecting from a peer that reads too slowly: ${detail}`);
  }

  /**
   * Sends all written frames in one socket write. Returns false if the socket's buffer is full or
   * the connection is closed.
   */
  flush(): boolean {
    this.#flushQueued = false;
    const chunks = this.writer.take();
    if (this.#error !== undefined) return false;
    return this.write(chunks);
  }

  /**
   * Sends already encoded frames in one socket write. Returns false if the socket's buffer is full.
   */
  write(chunks: readonly Uint8Array[]): boolean {
    const socket = this.#socket;
    if (chunks.length === 1 && chunks[0] !== undefined) return socket.write(chunks[0]);
    socket.cork();
    for (const chunk of chunks) socket.write(chunk);
    socket.uncork();
    return !socket.writableNeedDrain;
  }

  /** Resolves when the socket's write buffer has drained or the connection has closed. */
  drained(): Promise<void> {
    const socket = this.#socket;
    if (this.#error !== undefined || !socket.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        socket.off('drain', done);
        socket.off('close', done);
        resolve();
      };
      socket.on('drain', done);
      socket.on('close', done);
    });
  }

  /** Closes the connection immediately, discarding unsent frames. */
  close(error: PeerError): void {
    this.#closed(error);
    this.#socket.destroy();
  }

  /**
   * Closes the connection. If the error's code is part of the wire protocol, first sends it to the
   * peer in a refusal frame.
   */
  refuse(error: PeerError): void {
    if (this.#error !== undefined) return;
    if (!isRefusalCode(error.code)) {
      this.close(error);
      return;
    }
    this.flush();
    this.write([encodeRefusal({ code: error.code, detail: error.message })]);
    this.#end(error);
  }

  /**
   * Closes the connection gracefully: sends the written frames, then destroys the socket if it is
   * still open after `LINGER_MS`.
   */
  end(error: PeerError): void {
    if (this.#error !== undefined) return;
    this.flush();
    this.#end(error);
  }

  #end(error: PeerError): void {
    const socket = this.#socket;
    this.#closed(error);
    socket.end();
    // Keep reading and discard the data. Closing a socket with unread data sends a TCP reset, and
    // the peer would lose our last frames.
    socket.resume();
    const timer = setTimeout(() => socket.destroy(), LINGER_MS);
    socket.once('close', () => clearTimeout(timer));
  }

  /** Resolves when the socket is closed. */
  whenClosed(): Promise<void> {
    if (this.#socket.closed) return Promise.resolve();
    return new Promise((resolve) => this.#socket.once('close', () => resolve()));
  }

  #onData(chunk: Buffer): void {
    this.hasReceived = true;
    if (this.#onNextData !== undefined) {
      const callback = this.#onNextData;
      this.#onNextData = undefined;
      callback();
    }
    if (this.#error !== undefined) return;
    this.#reader.push(chunk);
    this.#drain();
    const { partialBytes } = this.#reader;
    if (partialBytes > 0) this.onPartialFrame?.(partialBytes);
  }

  #drain(): void {
    // If a frame handler calls `read`, do not recurse: the loop below is already running.
    if (this.#draining) return;
    this.#draining = true;
    try {
      while (this.#onFrame !== undefined && this.#error === undefined) {
        const frame = this.#nextFrame();
        if (frame === undefined) break;
        this.#onFrame(frame);
      }
    } finally {
      this.#draining = false;
    }
  }

  #nextFrame(): Buffer | undefined {
    try {
      return this.#reader.next();
    } catch (error) {
      this.refuse(peerErrorOf(error, 'MALFORMED_FRAME'));
      return undefined;
    }
  }

  #closed(error: PeerError): void {
    if (this.#error !== undefined) return;
    this.#error = error;
    this.#onFrame = undefined;
    this.writer.take();
    const callbacks = this.#onClosed;
    this.#onClosed = new Set();
    for (const callback of callbacks) callback(error);
  }
}

/**
 * Returns the TLS channel binding of RFC 9266. It is empty for a clear-text socket, and for a
 * closed one, whose handshake fails anyway.
 */
function bindingOf(socket: Socket): Buffer {
  const none = Buffer.alloc(0);
  return socket instanceof TLSSocket && !socket.destroyed
    ? socket.exportKeyingMaterial(32, 'EXPORTER-Channel-Binding', none)
    : none;
}

function isRefusalCode(code: string): code is RefusalCode {
  return (REFUSAL_CODES as readonly string[]).includes(code);
}
