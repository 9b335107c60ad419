import type { Zxid } from '@zkl/consensus';
import type { AttachResponse } from '@zkl/protocol';
import type { Failure } from '../../base/failure.js';
import type { Holding } from '../../coordination/owners/holding.js';
import { goodbyeMessage, stepMessage, welcomeMessage, type OutboxContext } from '../rpc/attach-messages.js';
import type { StreamPort, StreamStep, StreamWelcome } from '../../coordination/stream/stream-output.js';

/**
 * Limits on the messages queued for Connect. At either limit the session stream stops producing
 * output.
 */
const MESSAGES_MAX = 64;
const BYTES_MAX = 1024 * 1024;
/** The size charged to the queue for a welcome or goodbye message. */
const SMALL_BYTES = 256;

/** A queued message and its approximate size. */
export interface WaitingMessage {
  readonly message: AttachResponse;
  readonly bytes: number;
}

/**
 * The output queue of a session stream that is served through Connect. The stream pushes messages,
 * and the handler's async generator pulls them.
 */
export class AttachOutbox implements StreamPort {
  readonly detectsClientGone = false;
  readonly remoteAddress: string | undefined;
  readonly #context: OutboxContext;
  readonly #holding: Holding | undefined;
  #messages: WaitingMessage[] = [];
  #bytes = 0;
  #ended = false;
  #wake: () => void = () => undefined;
  #onEnded: () => void = () => undefined;

  constructor(context: OutboxContext, remoteAddress?: string, holding?: Holding) {
    this.#holding = holding;
    this.remoteAddress = remoteAddress;
    this.#context = context;
  }

  get writable(): boolean {
    return this.#messages.length < MESSAGES_MAX && this.#bytes < BYTES_MAX;
  }

  /** True once the stream has closed and its last message was taken. */
  get done(): boolean {
    return this.#ended && this.#messages.length === 0;
  }

  welcome(zxid: Zxid, fields: StreamWelcome): void {
    this.#push(welcomeMessage(this.#context, zxid, fields), SMALL_BYTES);
  }

  step(step: StreamStep): void {
    const bytes = step.events.reduce((sum, each) => sum + each.bytes, step.replies.byteLength);
    // Copy the replies: they are a view of a buffer that is reused after this call returns.
    this.#push(stepMessage({ ...step, replies: step.replies.slice() }), bytes);
  }

  goodbye(failure: Failure | undefined): void {
    this.#ended = true;
    if (failure === undefined) this.#wake();
    else this.#push(goodbyeMessage(this.#context, failure), SMALL_BYTES);
    this.#onEnded();
  }

  /** Removes and returns all queued messages. */
  take(): WaitingMessage[] {
    const messages = this.#messages;
    this.#messages = [];
    this.#bytes = 0;
    return messages;
  }

  /** Resolves when a message is queued or the stream has closed. */
  async whenFilled(): Promise<void> {
    if (this.#messages.length > 0 || this.#ended) return;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Resolves when the stream has closed, or after `withinMs` at the latest. */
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
    this.#holding?.add('bufferedBytes', message.replies.byteLength);
    this.#wake();
  }
}
