import type { SessionId } from '@zkl/wire';

/** What a session is opened with. */
export interface SessionSettings {
  readonly id: SessionId;
  readonly secret: Uint8Array;
  readonly timeoutMs: number;
  readonly endsWithConnection: boolean;
  readonly reportsWaits?: boolean;
}

/** The session that a pipeline is attached to. */
export interface PipelineSession extends SessionSettings {
  /** Returns the number of the next stream that is opened for the session: 1, 2, 3, ... */
  nextAttachment(): bigint;
  /**
   * The stream is open, and the cluster has counted its hello as a heartbeat.
   *
   * @param endsWithConnectionMs - See AttachWelcome.
   */
  onAttached(endsWithConnectionMs: number): void;
  onPong(number: number): void;
  /**
   * The stream is gone.
   *
   * @param isServed - Only one call was refused, and a new stream is opened immediately or after a
   *   backoff.
   */
  onDetached(isServed: boolean): void;
  /** The stream's connection was lost, or its server stopped responding. */
  onLost(): void;
  /** The cluster sent a non-retryable error. Returns true if that ends the session. */
  onRefused(code: string): boolean;
  /** Whether a pong is awaited. */
  isWaiting(): boolean;
  /** Nobody waits for an idle session, so its outage is not reported. */
  isIdle?(): boolean;
}
