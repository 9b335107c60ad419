import type { DescMethod } from '@bufbuild/protobuf';
import { isUnknownMethod, lost } from '../channel/call-results.ts';
import type { ChannelStream, StreamEnd, StreamListener } from '../channel/channel.ts';

/** The number of buffered bytes above which `send` tells the writer to wait. */
const BUFFERED_BYTES_MAX = 1_048_576;

/** The interface through which a connection sends the messages of one call. */
export interface CallWriter {
  /** Returns the number of buffered bytes if `onDrain` will follow; otherwise 0. */
  write(message: Uint8Array): number;
  /** Half-closes the call. Absent for protocols that do not need it. */
  end?(): void;
  /** Notifies the server that the call is cancelled. */
  giveUp(): void;
}

/**
 * One call to a server, independent of the protocol: messages in both directions, followed by a
 * final status. A unary call has one message each way. Messages are queued here until there is a
 * connection.
 */
export class Call implements ChannelStream {
  readonly path: string;
  readonly isUnary: boolean;
  /** The timeout that is sent to the server. */
  readonly timeoutMs: number | undefined;
  /** The bearer token, which is set before the call starts. */
  token: string | undefined;
  isOver = false;
  /** Notifies the channel when `isOver` is set. */
  onOver: (() => void) | undefined;
  /** Set by the channel if the call may leave before the greeting. */
  sendEarly: (() => void) | undefined;
  readonly #listener: StreamListener;
  #writer: CallWriter | undefined;
  #early: Uint8Array[] = [];
  #hasSaidAll = false;
  #isFull = false;

  constructor(method: DescMethod, listener: StreamListener, timeoutMs?: number) {
    this.path = `/${method.parent.typeName}/${method.name}`;
    this.isUnary = method.methodKind === 'unary';
    this.timeoutMs = timeoutMs;
    this.#listener = listener;
  }

  /** Whether the call was started on a connection, and so may have reached the server. */
  get hasBegun(): boolean {
    return this.#writer !== undefined;
  }

  /** The messages that wait for a connection. */
  get queued(): readonly Uint8Array[] {
    return this.#early;
  }

  /** @param sent - How many of the queued messages this connection has already sent. */
  begin(writer: CallWriter, sent = 0): void {
    this.#writer = writer;
    for (const message of this.#early.splice(0).slice(sent)) this.send(message);
    if (this.#hasSaidAll) this.end();
  }

  send(message: Uint8Array): boolean {
    if (this.isOver) return true;
    if (this.#writer === undefined) this.#early.push(message);
    else if (this.#writer.write(message) > BUFFERED_BYTES_MAX) this.#isFull = true;
    // Once full, the call stays full until `onDrain`, even if a later write such as a heartbeat
    // finds less data buffered.
    return !this.#isFull;
  }

  end(): void {
    this.#hasSaidAll = true;
    if (!this.isOver) this.#writer?.end?.();
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  /** Cancels the call. The result is that of a `CancelCall`. */
  close(): boolean {
    if (!this.#leave()) return false;
    this.#writer?.giveUp();
    return this.hasBegun;
  }

  /** Cancels the call, and reports it as lost. */
  fail(reason: string, cause?: unknown): void {
    if (!this.isOver) this.#listener.onEnd(lost(reason, cause, this.close()));
  }

  onMessage(message: Uint8Array): void {
    if (!this.isOver) this.#listener.onMessage(message);
  }

  /** The connection can accept data again. */
  onDrain(): void {
    if (!this.#isFull || this.isOver) return;
    this.#isFull = false;
    this.#listener.onDrain();
  }

  /** Reports the end of the call. Later calls of this method are ignored. */
  onEnd(end: StreamEnd): void {
    if (this.#leave()) this.#listener.onEnd(!this.isUnary && isUnknownMethod(end) ? { kind: 'unimplemented' } : end);
  }

  /** Marks the call as finished. Returns false if it already was. */
  #leave(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.#early = [];
    this.onOver?.();
    return true;
  }
}
