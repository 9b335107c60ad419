import { Code, ConnectError } from '@connectrpc/connect';
import { refusalOf, type CallAnswer } from '../rpc/rpc-call-dispatch.ts';

/** A running call on a direct connection, unary or streaming, as the connection sees it. */
export interface RunningCall {
  /** Delivers a message from the client. */
  onMessage(message: Uint8Array): void;
  /** The client has half-closed the call: it sends no more messages. */
  onHalfClose(): void;
  /**
   * The call is over, and no response can be delivered.
   *
   * @param isClientGone - True if the client's side has closed the whole connection.
   */
  onGone(isClientGone?: boolean): void;
}

/** Starts serving a request. Returns a function that cancels it. */
type Begin = (message: Uint8Array) => () => void;

/**
 * A unary call on a direct connection: waits for the request message, then passes it to the
 * service.
 */
export class UnaryCall implements RunningCall {
  readonly #begin: Begin;
  readonly #onAnswer: (answer: CallAnswer) => void;
  #cancel: (() => void) | undefined;

  constructor(begin: Begin, onAnswer: (answer: CallAnswer) => void) {
    this.#begin = begin;
    this.#onAnswer = onAnswer;
  }

  onMessage(message: Uint8Array): void {
    // A unary call has one request. Further messages are ignored.
    this.#cancel ??= this.#begin(message);
  }

  onHalfClose(): void {
    if (this.#cancel !== undefined) return;
    const answer = refusalOf(new ConnectError('the call has no request message', Code.InvalidArgument));
    this.#onAnswer(answer);
  }

  onGone(): void {
    this.#cancel?.();
  }
}
