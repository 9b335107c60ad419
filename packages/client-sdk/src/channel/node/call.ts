import type { DescMethod } from '@bufbuild/protobuf';
import { isUnknownMethod, lost } from '../call-results.js';
import type { ChannelStream, StreamEnd, StreamListener } from '../channel.js';

/** What is written and has not left, in bytes, before the writer is asked to wait. */
const BUFFERED_BYTES_MAX = 1_048_576;

/** How a connection sends for one call. */
export interface CallWriter {
  /** Returns how many bytes wait, if `onDrain` will tell when they are gone; else 0. */
  write(message: Uint8Array): number;
  /** Says that no more messages are sent. Absent where servers need not be told. */
  end?(): void;
  /** Tells the server that nobody waits for the call any more. */
  giveUp(): void;
}

/**
 * One call to a server, whichever protocol carries it: messages in both directions, and an end. A
 * unary call has one message each way. What is sent before there is a connection waits here.
 */
export class Call implements ChannelStream {
  readonly path: string;
  readonly isUnary: boolean;
  /** What the server is told of the deadline. */
  readonly timeoutMs: number | undefined;
  /** What it shows; set before it begins. */
  token: string | undefined;
  /** Whether it keeps the process alive. Never when it is over. */
  isNeeded = true;
  isOver = false;
  /** Tells the channel that has the call when one of those two was set. */
  onChange: (() => void) | undefined;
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

  /** Whether a connection has taken it, so that it may have reached the server. */
  get hasBegun(): boolean {
    return this.#writer !== undefined;
  }

  begin(writer: CallWriter): void {
    this.#writer = writer;
    for (const message of this.#early.splice(0)) this.send(message);
    if (this.#hasSaidAll) this.end();
  }

  send(message: Uint8Array): boolean {
    if (this.isOver) return true;
    if (this.#writer === undefined) this.#early.push(message);
    else if (this.#writer.write(message) > BUFFERED_BYTES_MAX) this.#isFull = true;
    // Who was once asked to wait does so until there is room: what is written meanwhile, such as a
    // sign of life, does not change that.
    return !this.#isFull;
  }

  end(): void {
    this.#hasSaidAll = true;
    if (!this.isOver) this.#writer?.end?.();
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }

  keepAlive(on: boolean): void {
    if (this.isOver) return;
    this.isNeeded = on;
    this.onChange?.();
  }

  /** Returns what a `CancelCall` does. */
  close(): boolean {
    if (!this.#leave()) return false;
    this.#writer?.giveUp();
    return this.hasBegun;
  }

  /** Ends the call from outside. */
  fail(reason: string, cause?: unknown): void {
    if (!this.isOver) this.#listener.onEnd(lost(reason, cause, this.close()));
  }

  onMessage(message: Uint8Array): void {
    if (!this.isOver) this.#listener.onMessage(message);
  }

  /** The connection takes bytes again. */
  onDrain(): void {
    if (!this.#isFull || this.isOver) return;
    this.#isFull = false;
    this.#listener.onDrain();
  }

  /** Only the first end counts. */
  onEnd(end: StreamEnd): void {
    if (this.#leave()) this.#listener.onEnd(!this.isUnary && isUnknownMethod(end) ? { kind: 'unimplemented' } : end);
  }

  /** False when it was over already. */
  #leave(): boolean {
    if (this.isOver) return false;
    this.isOver = true;
    this.isNeeded = false;
    this.#early = [];
    this.onChange?.();
    return true;
  }
}
