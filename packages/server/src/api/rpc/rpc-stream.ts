import type { ConnectError } from '@connectrpc/connect';

/** What a streaming call without Connect is told. None of it after `onClose`. */
export interface RpcStreamEvents {
  onMessage(message: Uint8Array): void;
  /** The caller says no more. */
  onEnd(): void;
  /** The stream takes messages again. */
  onWritable(): void;
  /**
   * It is over, whoever ended it. Called once.
   *
   * @param isClientGone - The client's side of the connection has ended, with all its streams.
   */
  onClose(isClientGone: boolean): void;
}

/**
 * A streaming call without Connect: messages in, messages out, no promises, nothing of Connect but
 * its errors.
 */
export interface RpcStream {
  /** Reads from now on. */
  open(events: RpcStreamEvents): void;
  /** Whether the end of the client's side of the connection is known for what it is. */
  readonly detectsClientGone: boolean;
  /** False while more waits for the socket than should. */
  readonly writable: boolean;
  /** Sends frames that are made already: the same bytes may go to many. */
  send(frame: Uint8Array): void;
  /** Stops and goes on with reading; the caller is held back. */
  pause(): void;
  resume(): void;
  /** Ends the call: well, or with an error. What was sent before arrives. */
  end(error?: ConnectError): void;
}
