import { constants, type Http2Session, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import { ControlFrames, ResetBucket } from './http2-flood-limits.ts';
import { UnreadChunks } from './http2-unread-chunk-limit.ts';
import { UPLOAD_PING_MS, UploadPings } from './pings-during-upload.ts';
import { CHARGES, type ChargedSocket } from '../../coordination/client-limits/connection-usage.ts';
import type { ResolvedPortLimits } from '../../options/port-limits.ts';

/** Sizes of the HTTP/2 frames that acknowledge a PING and a SETTINGS frame. */
const PING_ACK_BYTES = 17;
const SETTINGS_ACK_BYTES = 9;

/** The guard's state for one HTTP/2 connection. */
interface Watched {
  streams: number;
  /** Monotonic time at which the connection was opened or its last open stream closed. */
  idleSinceMs: number;
  /** Rate limit for PING and SETTINGS frames. */
  readonly control: ControlFrames;
  /** Rate limit for streams that the client resets before they are answered. */
  readonly resets: ResetBucket;
  readonly uploads: UploadPings;
}

/**
 * Protects HTTP/2 connections in ways for which node:http2 has no option. It closes connections
 * that are idle, that flood the server with pings, settings or tiny DATA frames, or that open and
 * immediately reset streams (CVE-2023-44487). All connections share its timers.
 */
export class Http2Guard {
  readonly #limits: ResolvedPortLimits;
  readonly #sessions = new Map<ServerHttp2Session, Watched>();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #unread = new UnreadChunks<ServerHttp2Stream>(({ session }) => {
    if (session !== undefined) endFlood(session, 'too many unread DATA frames');
  });

  constructor(limits: ResolvedPortLimits) {
    this.#limits = limits;
    const { http2IdleTimeoutMs } = limits;
    if (http2IdleTimeoutMs > 0) {
      this.#every(Math.max(50, http2IdleTimeoutMs / 4), () => this.#closeIdle());
    }
    this.#every(UPLOAD_PING_MS, () => {
      for (const { streams, uploads } of this.#sessions.values()) if (streams > 0) uploads.check();
    });
  }

  /** Starts guarding a new HTTP/2 session. */
  watch(session: ServerHttp2Session): void {
    const watched: Watched = {
      streams: 0,
      idleSinceMs: performance.now(),
      control: new ControlFrames(this.#limits.http2ControlFramesMax, () => bytesWritten(session)),
      resets: new ResetBucket(this.#limits),
      uploads: new UploadPings(session),
    };
    this.#sessions.set(session, watched);
    session.setLocalWindowSize(this.#limits.http2ConnectionWindowBytes);
    const handshake = setTimeout(() => {
      end(session, constants.NGHTTP2_SETTINGS_TIMEOUT, 'the client sent no SETTINGS frame in time');
    }, this.#limits.http2HandshakeTimeoutMs);
    session.on('remoteSettings', () => {
      clearTimeout(handshake);
      this.#onControlFrame(session, watched, SETTINGS_ACK_BYTES);
    });
    session.on('ping', () => this.#onControlFrame(session, watched, PING_ACK_BYTES));
    session.on('stream', (stream: ServerHttp2Stream) => this.#onStream(session, watched, stream));
    // Ignore session errors: the session's streams have already reported them to their handlers.
    session.on('error', () => undefined);
    session.on('close', () => {
      clearTimeout(handshake);
      this.#sessions.delete(session);
    });
  }

  /** Sends GOAWAY on every connection: open streams may finish, and new ones are refused. */
  closeAll(): void {
    for (const session of this.#sessions.keys()) session.close();
  }

  /** Stops the timers. */
  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  #every(intervalMs: number, run: () => void): void {
    this.#timers.push(setInterval(run, intervalMs).unref());
  }

  #onStream(session: ServerHttp2Session, watched: Watched, stream: ServerHttp2Stream): void {
    watched.streams += 1;
    this.#unread.watch(stream);
    // `close` fires only once anyway. `on` avoids the wrapper and the `removeListener` event of
    // `once`.
    stream.on('close', () => {
      watched.streams -= 1;
      this.#unread.forget(stream);
      if (watched.streams === 0) watched.idleSinceMs = performance.now();
      // `aborted` means that the client reset the stream before the response was complete.
      if (!stream.aborted) return;
      // Cancelling is how a watch ends, so only streams without a response count as a flood.
      if (!stream.headersSent) this.#onReset(session, watched);
    });
  }

  #onReset(session: ServerHttp2Session, watched: Watched): void {
    if (!watched.resets.admit()) endFlood(session, 'too many stream resets');
  }

  #onControlFrame(session: ServerHttp2Session, watched: Watched, answerBytes: number): void {
    if (!watched.control.admit(answerBytes)) endFlood(session, 'too many PING or SETTINGS frames');
  }

  #closeIdle(): void {
    const deadlineMs = performance.now() - this.#limits.http2IdleTimeoutMs;
    for (const [session, watched] of this.#sessions) {
      if (watched.streams === 0 && watched.idleSinceMs < deadlineMs) session.close();
    }
  }
}

/** Returns the bytes sent on a connection, or 0 if it is destroyed or its socket keeps no count. */
function bytesWritten(session: ServerHttp2Session): number {
  return session.destroyed ? 0 : (session.socket.bytesWritten ?? 0);
}

function endFlood(session: Http2Session, reason: string): void {
  if (session.destroyed) return;
  (session.socket as ChargedSocket)[CHARGES]?.owner.reportFlood(reason);
  end(session, constants.NGHTTP2_ENHANCE_YOUR_CALM, reason);
}

/**
 * Destroys a session with a GOAWAY code that tells the client why. The error argument is required:
 * without one, node:http2 sends code 0.
 *
 * This is deferred to a later event loop iteration because the guard's listeners run while nghttp2
 * is parsing input. If a client resets a thousand streams in one packet and the session is
 * destroyed at one of them, nghttp2 continues on freed memory and Node.js aborts the process
 * (`CheckAllocatedSize`; nodejs/node 38964).
 */
function end(session: Http2Session, code: number, reason: string): void {
  setImmediate(() => {
    if (!session.destroyed) session.destroy(new Error(reason), code);
  });
}
