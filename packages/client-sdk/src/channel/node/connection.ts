import type { Call } from './call.js';

/** One connection to a server, in frames or in HTTP/2. It is not made again when it breaks. */
export interface Connection {
  /** Says what it speaks, where that is not done by itself. Nothing is told before. */
  open?(): void;
  /** Begins a call. Only after `onReady`. */
  start(call: Call): void;
  /** Asks for a sign of life. */
  ping(): void;
  /** Whether the connection keeps the process alive. */
  keepAlive(on: boolean): void;
  /** Ends the connection: calls under way are lost. */
  destroy(cause?: Error): void;
}

/** Whom a connection tells what becomes of it. Calls are told by themselves. */
export interface ConnectionEvents {
  /** There is a connection, and a greeting is awaited: for so long, if TLS comes first. */
  onConnected(timeoutMs?: number): void;
  /** The server speaks the protocol. */
  onReady(): void;
  /** It takes no new calls; those under way may finish. */
  onGoing(): void;
  /** Something came: the server lives. */
  onAlive(): void;
  /** It is over. `isForeign`: somebody answered, or hung up, who speaks no frames. Called once. */
  onClosed(isForeign: boolean, cause: unknown): void;
}
