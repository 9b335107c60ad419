import type { Zxid } from '@zkl/consensus';
import type { AttachResponse } from '@zkl/protocol';
import type { Failure } from '../../base/failure.js';
import { goodbyeMessage, stepMessage, welcomeMessage, type OutboxContext } from '../rpc/attach-messages.js';
import type { StreamPort, StreamStep, WelcomeTimes } from '../../coordination/stream/stream-output.js';

/** What waits for the transport, at most: beyond it the stream makes no more. */
const MESSAGES_MAX = 64;
const BYTES_MAX = 1024 * 1024;
/** What a message weighs that carries no data. */
const SMALL_BYTES = 256;

/** A message, and what it weighs, about. */
export interface WaitingMessage {
  readonly message: AttachResponse;
  readonly bytes: number;
}

/** The port of a stream over Connect: messages that wait until the transport takes them. */
export class AttachOutbox implements StreamPort {
  readonly detectsClientGone = false;
  readonly #context: OutboxContext;
  #messages: WaitingMessage[] = [];
  #bytes = 0;
  #ended = false;
  #wake: () => void = () => undefined;
  #onEnded: () => void = () => undefined;

  constructor(context: OutboxContext) {
    this.#context = context;
  }

  get writable(): boolean {
    return this.#messages.length < MESSAGES_MAX && this.#bytes < BYTES_MAX;
  }

  /** True when the last message was taken. */
  get done(): boolean {
    return this.#ended && this.#messages.length === 0;
  }

  welcome(zxid: Zxid, times: WelcomeTimes): void {
    this.#push(welcomeMessage(this.#context, zxid, times), SMALL_BYTES);
  }

  step(step: StreamStep): void {
    const bytes = step.events.reduce((sum, each) => sum + each.bytes, step.replies.byteLength);
    // The replies are a view that holds for this call only, and the message waits.
    this.#push(stepMessage({ ...step, replies: step.replies.slice() }), bytes);
  }

  goodbye(failure: Failure | undefined): void {
    this.#ended = true;
    if (failure === undefined) this.#wake();
    else this.#push(goodbyeMessage(this.#context, failure), SMALL_BYTES);
    this.#onEnded();
  }

  /** All that waits. */
  take(): WaitingMessage[] {
    const messages = this.#messages;
    this.#messages = [];
    this.#bytes = 0;
    return messages;
  }

  /** Resolves when something waits, or the stream has ended. */
  async whenFilled(): Promise<void> {
    if (this.#messages.length > 0 || this.#ended) return;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Resolves when the stream has ended, or after so many milliseconds. */
  async whenEnded(withinMs: number): Promise<void> {
    if (this.#ended) return;
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, withinMs);
      this.#onEnded = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #push(message: AttachResponse, bytes: number): void {
    this.#messages.push({ message, bytes });
    this.#bytes += bytes;
    this.#wake();
  }
}
