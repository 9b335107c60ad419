import type { Call } from './call.ts';

/** One direct or HTTP/2 connection to a server. It does not reconnect. */
export interface Connection {
  /** Starts the protocol handshake, if that is not automatic. No event is reported before. */
  open?(): void;
  /** Starts a call. Allowed only after `onReady`. */
  start(call: Call): void;
  /** Sends a call's queued messages before `onReady`. The call must still be started after it. */
  sendEarly?(call: Call): void;
  /** Sends a transport-level ping. */
  ping(): void;
  /** Collects what is written, until `uncork` or `flush`. Absent if writes are never immediate. */
  cork?(): void;
  uncork?(): void;
  /** Hands what was written to the operating system now, because the process is exiting. */
  flush(): void;
  /** Closes the connection. Calls in flight are lost. */
  destroy(cause?: Error): void;
}

/** The lifecycle events of a connection. The results of calls go to the calls themselves. */
export interface ConnectionEvents {
  /**
   * TCP is connected, and the greeting is awaited. TLS passes a longer timeout for its handshake.
   */
  onConnected(timeoutMs?: number): void;
  /** The server has confirmed that it speaks the protocol. */
  onReady(): void;
  /** The server accepts no new calls. Calls in flight may finish. */
  onGoing(): void;
  /** Data has arrived, so the server is alive. */
  onAlive(): void;
  /** A part of a message has arrived, here or at the server. */
  onTransfer(): void;
  /**
   * The connection is closed. Called once.
   *
   * @param isForeign - The peer does not speak the direct protocol: it sent something else, or
   *   closed the connection before its greeting.
   */
  onClosed(isForeign: boolean, cause: unknown): void;
}
