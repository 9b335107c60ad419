import {
  encodeForwardReplies,
  encodeForwards,
  type ForwardResponse,
  type ForwardRequest,
} from '../messages/forward-codec.ts';
import type { ForwardReply } from '../messages/forward-reply.ts';
import type { FrameSocket } from '../connection/frame-socket.ts';
import type { ResolvedPeerLimits } from '../peer-limits.ts';

interface Waiting {
  readonly done: (reply: ForwardReply) => void;
  readonly bytes: number;
  readonly sinceMs: number;
}

/**
 * Tracks the client writes that are forwarded between this server and one peer, in both directions.
 * An instance lasts until the peer disconnects.
 */
export class Forwarding {
  readonly #frames: FrameSocket;
  readonly #limits: ResolvedPeerLimits;
  /** Writes that were sent and await a reply, by request id, oldest first. */
  readonly #waiting = new Map<number, Waiting>();
  #queued: (ForwardRequest & Waiting)[] = [];
  #bytes = 0;
  #nextRequest = 1;
  #flushQueued = false;
  #ended = false;
  /** The number of writes that the peer forwarded to this server and that have no reply yet. */
  #serving = 0;
  #servingBytes = 0;
  #answers: ForwardResponse[] = [];

  /**
   * @param frames - The outgoing connection, which carries both requests and replies.
   */
  constructor(frames: FrameSocket, limits: ResolvedPeerLimits) {
    this.#frames = frames;
    this.#limits = limits;
    frames.beforeFlush = () => this.#encodeAnswers();
  }

  /**
   * Queues a write for forwarding. Writes queued in the same event loop iteration are sent
   * together.
   */
  forward(operation: Uint8Array, done: (reply: ForwardReply) => void): void {
    const bytes = operation.byteLength;
    const inFlight = this.#waiting.size + this.#queued.length;
    if (!this.#fits(inFlight, this.#bytes + bytes)) {
      replySoon(done, { kind: 'refused', reason: 'overloaded' });
      return;
    }
    this.#bytes += bytes;
    this.#queued.push({ request: this.#nextRequest, operation, done, bytes, sinceMs: performance.now() });
    this.#nextRequest = this.#nextRequest === 0xffff_ffff ? 1 : this.#nextRequest + 1;
    if (this.#flushQueued) return;
    this.#flushQueued = true;
    // A microtask would flush too early: each client's request arrives in a separate I/O callback,
    // and they should all share one frame.
    setImmediate(() => this.#flush());
  }

  /**
   * Completes forwarded writes with the peer's replies. Replies to unknown or timed-out requests
   * are ignored.
   */
  onAnswers(answers: readonly ForwardResponse[]): void {
    for (const { request, reply } of answers) {
      const waiting = this.#waiting.get(request);
      if (waiting === undefined) continue;
      this.#waiting.delete(request);
      this.#bytes -= waiting.bytes;
      waiting.done(reply);
    }
  }

  /**
   * Passes the writes that the peer forwarded to `serve`, or refuses them if too many are in
   * flight. Each gets exactly one reply, unless the peer disconnects first.
   */
  onRequests(
    requests: readonly ForwardRequest[],
    serve: (operation: Uint8Array, reply: (reply: ForwardReply) => void) => void,
  ): void {
    for (const { request, operation } of requests) {
      const bytes = operation.byteLength;
      if (!this.#fits(this.#serving, this.#servingBytes + bytes)) {
        this.#answer({ request, reply: { kind: 'refused', reason: 'overloaded' } });
        continue;
      }
      this.#serving += 1;
      this.#servingBytes += bytes;
      let answered = false;
      serve(operation, (reply) => {
        if (answered) return;
        answered = true;
        this.#serving -= 1;
        this.#servingBytes -= bytes;
        this.#answer({ request, reply });
      });
    }
  }

  /**
   * Completes forwarded writes that have exceeded `forwardTimeoutMs` with the outcome `unknown`.
   */
  expire(): void {
    const deadlineMs = performance.now() - this.#limits.forwardTimeoutMs;
    for (const [request, waiting] of this.#waiting) {
      if (waiting.sinceMs > deadlineMs) return;
      this.#waiting.delete(request);
      this.#bytes -= waiting.bytes;
      waiting.done({ kind: 'unknown' });
    }
  }

  /** Called when the peer disconnects. Fails all pending writes and discards unsent replies. */
  end(): void {
    this.#ended = true;
    this.#answers = [];
    this.abandon();
  }

  /**
   * Stops waiting for the peer's replies. Writes that were already sent may have arrived, so their
   * outcome is `unknown`. Writes that were only queued are refused, and are safe to retry.
   */
  abandon(): void {
    const sent = [...this.#waiting.values()];
    const queued = this.#queued;
    this.#waiting.clear();
    this.#queued = [];
    this.#bytes = 0;
    for (const { done } of sent) done({ kind: 'unknown' });
    for (const { done } of queued) done({ kind: 'refused', reason: 'noQuorum' });
  }

  /**
   * Whether one more forwarded write fits within the in-flight limits. A write always fits if no
   * others are in flight; otherwise an oversized one would be refused and retried forever.
   */
  #fits(others: number, bytes: number): boolean {
    if (others === 0) return true;
    return others < this.#limits.forwardsMax && bytes <= this.#limits.forwardBytesMax;
  }

  #flush(): void {
    this.#flushQueued = false;
    const queued = this.#queued;
    if (queued.length === 0) return;
    this.#queued = [];
    for (const request of queued) this.#waiting.set(request.request, request);
    encodeForwards(this.#frames.writer, queued);
    this.#frames.flushSoon();
  }

  #answer(answer: ForwardResponse): void {
    if (this.#ended) return;
    this.#answers.push(answer);
    this.#frames.flushSoon();
  }

  /** The replies for an applied block share one frame, and one socket write with its commit. */
  #encodeAnswers(): void {
    if (this.#answers.length === 0) return;
    encodeForwardReplies(this.#frames.writer, this.#answers);
    this.#answers = [];
  }
}

/**
 * Calls `done` in a microtask, so that a caller of `forward` never gets its callback before the
 * call has returned.
 */
export function replySoon(done: (reply: ForwardReply) => void, reply: ForwardReply): void {
  queueMicrotask(() => done(reply));
}
