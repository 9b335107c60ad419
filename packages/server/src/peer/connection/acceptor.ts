import type { Socket } from 'node:net';
import type { Logger } from '../../base/logging/logger.ts';
import { HANDSHAKE_FRAME_BYTES_MAX } from '../frames/frame.ts';
import { FrameSocket } from './frame-socket.ts';
import { acceptHandshake, afterMagic, type LocalIdentity, type IncomingPeer } from './handshake.ts';
import { isMisconfiguration, isRoutine, PeerError, peerErrorOf } from '../peer-error.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';

/**
 * Repeated refusals with the same remote host and error code are logged once per interval, and at
 * debug level otherwise.
 */
const LOG_INTERVAL_MS = 10_000;
/** How many (host, error code) pairs the log throttle remembers before it is reset. */
const LOG_MEMORY_MAX = 1_024;

interface AcceptorOptions {
  readonly local: LocalIdentity;
  readonly limits: ResolvedPeerLimits;
  readonly logger: Logger;
  /**
   * Called for each authenticated peer, while reading from its socket is paused. It accepts the
   * connection, or resolves with the reason to refuse it.
   */
  readonly admit: (frames: FrameSocket, incoming: IncomingPeer) => Promise<PeerError | undefined>;
}

/**
 * Runs the handshake on incoming peer connections, with a timeout and a limit on concurrent
 * handshakes.
 */
export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #pending = new Set<FrameSocket>();
  readonly #logged = new Map<string, number>();
  #stopped = false;

  constructor(options: AcceptorOptions) {
    this.#options = options;
  }

  /**
   * Takes over an incoming connection. `head` holds the bytes already read from the socket,
   * starting with the peer protocol's magic bytes.
   */
  accept(socket: Socket, head: Buffer, onAuthenticated?: () => void): void {
    let first: Buffer;
    try {
      first = afterMagic(head);
    } catch {
      socket.on('error', () => undefined);
      socket.destroy();
      return;
    }
    const { bufferedBytesMax } = this.#options.limits;
    const frames = new FrameSocket(socket, { frameBytesMax: HANDSHAKE_FRAME_BYTES_MAX, bufferedBytesMax }, first);
    if (this.#stopped) {
      frames.refuse(new PeerError('STOPPING', 'the server is shutting down and accepts no peer connections'));
      return;
    }
    this.#dropOldestIfFull();
    this.#pending.add(frames);
    void this.#handshake(frames, onAuthenticated);
  }

  /** Aborts the handshakes in progress and refuses all further connections. */
  stop(): void {
    this.#stopped = true;
    for (const frames of this.#pending)
      frames.close(new PeerError('STOPPING', 'the server is shutting down and accepts no peer connections'));
  }

  /**
   * Drops the oldest pending handshake if the limit is reached. A real peer finishes in
   * milliseconds, so the oldest is the most likely to be stuck or hostile.
   */
  #dropOldestIfFull(): void {
    const [oldest] = this.#pending;
    if (oldest === undefined || this.#pending.size < this.#options.limits.handshakesMax) return;
    oldest.refuse(
      new PeerError('OVERLOADED', 'too many peer handshakes are in progress, so the oldest one was dropped'),
    );
    this.#pending.delete(oldest);
  }

  async #handshake(frames: FrameSocket, onAuthenticated: (() => void) | undefined): Promise<void> {
    const { handshakeTimeoutMs } = this.#options.limits;
    const timer = setTimeout(() => {
      frames.close(
        new PeerError('HANDSHAKE_TIMEOUT', `an incoming peer handshake timed out after ${handshakeTimeoutMs} ms`),
      );
    }, handshakeTimeoutMs);
    let incoming: IncomingPeer | undefined;
    try {
      incoming = await acceptHandshake(frames, this.#options.local);
      frames.frameBytesMax = this.#options.limits.frameBytesMax;
    } catch (error) {
      this.#refuse(frames, peerErrorOf(error, 'MALFORMED_FRAME'));
      return;
    } finally {
      this.#pending.delete(frames);
      clearTimeout(timer);
    }
    if (incoming === undefined) {
      frames.end(new PeerError('LINK_CLOSED', 'the peer only queried the handshake info, so the connection is closed'));
      return;
    }
    onAuthenticated?.();
    // Outside the `try`, so that a bug in `admit` is not reported as a protocol error by the peer.
    const refusal = await this.#options.admit(frames, incoming);
    if (refusal !== undefined) this.#refuse(frames, refusal);
  }

  #refuse(frames: FrameSocket, error: PeerError): void {
    frames.refuse(error);
    const nowMs = performance.now();
    const key = `${frames.remote.slice(0, frames.remote.lastIndexOf(':'))} ${error.code}`;
    const loggedMs = this.#logged.get(key);
    const fields = { event: 'peer_refused', address: frames.remote, code: error.code };
    if (loggedMs !== undefined && nowMs - loggedMs < LOG_INTERVAL_MS) {
      this.#options.logger.debug(fields, error.message);
      return;
    }
    if (this.#logged.size >= LOG_MEMORY_MAX) this.#logged.clear();
    this.#logged.set(key, nowMs);
    if (isMisconfiguration(error.code)) this.#options.logger.error(fields, error.message);
    else if (isRoutine(error.code)) this.#options.logger.info(fields, error.message);
    else this.#options.logger.warn(fields, error.message);
  }
}
