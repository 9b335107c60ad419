import { Code, ConnectError } from '@connectrpc/connect';
import { refusalOf, type CallAnswer } from '../rpc/rpc-calls.js';

/** A call that is under way. */
export interface Served {
  /** A message of the client. */
  onMessage(message: Uint8Array): void;
  /** The client says no more. */
  onSaidAll(): void;
  /**
   * Nobody waits for an answer. @param isClientGone - The client's side of the connection has
   * ended.
   */
  onGone(isClientGone?: boolean): void;
}

/** Serves a request. Returns what is to be called when the caller goes away. */
type Begin = (message: Uint8Array) => () => void;

/** A unary call: the client's message, and then the services. */
export class UnaryCall implements Served {
  readonly #begin: Begin;
  readonly #onAnswer: (answer: CallAnswer) => void;
  #cancel: (() => void) | undefined;

  constructor(begin: Begin, onAnswer: (answer: CallAnswer) => void) {
    this.#begin = begin;
    this.#onAnswer = onAnswer;
  }

  onMessage(message: Uint8Array): void {
    // There is one request, and what comes after it is none of it.
    this.#cancel ??= this.#begin(message);
  }

  onSaidAll(): void {
    if (this.#cancel !== undefined) return;
    const answer = refusalOf(new ConnectError('no message', Code.InvalidArgument));
    this.#onAnswer(answer);
  }

  onGone(): void {
    this.#cancel?.();
  }
}
