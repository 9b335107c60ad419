import { appendOperation, appendWrite, type Reply } from '@zkl/wire';
import type { AttachedSession } from '../host-interface.ts';
import type { ClientContext } from '../operations/client-context.ts';
import { errorNumber } from '../operations/error-numbers.ts';
import { Fifo } from './fifo.ts';
import type { Request } from './request.ts';
import type { SharedState } from './shared-state.ts';

/** A batch is submitted once it has this size, so that the link can apply flow control. */
const BATCH_BYTES = 262_144;

/** The reads that wait in a connection's queue. */
export interface WaitingReads {
  hasReadBefore(write: Request): boolean;
  /** Called just before the write is applied. Must not throw. */
  runReadsBefore(write: Request): void;
}

/**
 * Submits a connection's writes and syncs in order, and gives each write an ordered write ID. The
 * link can then resend writes after a leader change, without the client noticing.
 *
 * A write that never reaches the state machine, for example for lack of a grant, leaves a gap in
 * the request IDs, and the writes behind it fail with OUT_OF_ORDER. ZooKeeper has no such error, so
 * they are submitted again. The gap is acknowledged only when no write is in flight, and together
 * with all IDs used so far. An earlier attempt of those writes can then never be applied.
 */
export class WriteSequencer {
  readonly #shared: SharedState;
  readonly #client: ClientContext;
  readonly #attached: AttachedSession;
  readonly #reads: WaitingReads;
  readonly #waiting = new Fifo<Request>();
  readonly #inFlight = new Fifo<Request>();
  #toResubmit: Request[] = [];
  #clientId: string | undefined;
  #requestId = 0;
  #answeredThrough = 0;
  #hasGap = false;
  #isForgotten = false;
  /**
   * Reads before this sequence number are covered by the barriers of earlier writes. A gap resets
   * it, because the barrier of a rejected write is never reached.
   */
  #coveredSequence = 0;
  /**
   * The limit on writes in flight. It restarts at 1 after a gap. Otherwise each of n rejected
   * writes in a pipeline would cause all later writes to be submitted again.
   */
  #window = Infinity;

  constructor(shared: SharedState, client: ClientContext, attached: AttachedSession, reads: WaitingReads) {
    this.#shared = shared;
    this.#client = client;
    this.#attached = attached;
    this.#reads = reads;
  }

  /** Adds a write or sync. `submit` sends it. */
  add(request: Request): void {
    this.#waiting.push(request);
  }

  /** Continues with a new client ID, because each belongs to one caller. Nothing is in flight. */
  resetClientId(): void {
    this.#clientId = undefined;
    this.#requestId = this.#answeredThrough = 0;
  }

  /** Submits as much as flow control allows. A small batch waits for more writes or for replies. */
  submit(): void {
    const { link } = this.#client;
    const { operations, limits } = this.#shared;
    if (this.#hasGap && this.#inFlight.length === 0) this.#skipGap();
    if (this.#waiting.length < Math.min(this.#inFlight.length, limits.batchWritesMin)) return;
    while (this.#maySubmit() && link.wantsMore) {
      operations.reset();
      while (this.#maySubmit() && operations.length < BATCH_BYTES) this.#encode(this.#waiting.shift()!);
      link.submit(operations.content());
    }
  }

  /** Handles the next reply. Returns false if ZooKeeper has no truthful response for it. */
  onReply(reply: Reply): boolean {
    const request = this.#inFlight.shift();
    if (request === undefined) throw new Error('the link sent a reply without a request');
    request.removeBarrier?.();
    request.removeBarrier = undefined;
    const { syncPath } = request;
    if (reply.kind === 'refused') {
      request.response = reply.outcome === 'rejected' ? errorNumber(reply.code) : undefined;
      this.#hasGap ||= syncPath === undefined;
      return request.response !== undefined;
    }
    if (syncPath !== undefined) request.response = (out) => out.text(syncPath);
    else if (reply.kind === 'error' && (reply.code === 'OUT_OF_ORDER' || reply.code === 'CLIENT_FORGOTTEN')) {
      this.#isForgotten ||= reply.code === 'CLIENT_FORGOTTEN';
      this.#hasGap = true;
      this.#toResubmit.push(request);
    } else {
      if (reply.kind === 'error' && errorNumber(reply.code) === undefined) return false;
      request.reply = reply;
      this.#answeredThrough += 1;
      this.#window += 1;
    }
    return true;
  }

  close(): void {
    while (this.#waiting.length > 0) this.#waiting.shift();
    while (this.#inFlight.length > 0) this.#inFlight.shift()!.removeBarrier?.();
  }

  #maySubmit(): boolean {
    const next = this.#waiting.first;
    return (
      next !== undefined && next.largeRead?.read === undefined && !this.#hasGap && this.#inFlight.length < this.#window
    );
  }

  #skipGap(): void {
    this.#answeredThrough = this.#requestId;
    if (this.#isForgotten) this.resetClientId();
    if (this.#toResubmit.length > 0) this.#window = 1;
    this.#waiting.prepend(this.#toResubmit);
    this.#toResubmit = [];
    this.#hasGap = this.#isForgotten = false;
    this.#coveredSequence = 0;
  }

  #encode(request: Request): void {
    const { write } = request;
    const { operations } = this.#shared;
    this.#inFlight.push(request);
    if (write === undefined) return appendOperation({ kind: 'sync' }, operations);
    const { link, auth } = this.#client;
    const clientId = (this.#clientId ??= this.#newClientId());
    const requestId = ++this.#requestId;
    if (request.lastReadSequence > this.#coveredSequence && this.#reads.hasReadBefore(request)) {
      request.removeBarrier = link.beforeWrite(clientId, requestId, () => this.#reads.runReadsBefore(request));
    }
    this.#coveredSequence = request.sequence;
    const { session, attachment } = this.#attached;
    const writeId = { clientId, requestId, answeredThrough: this.#answeredThrough };
    // The leader closes a large session in several steps, which a fence could not reject together.
    const guard = write.command.kind === 'sessionClose' ? undefined : { attachment, authIds: auth.effective };
    return appendWrite(write.command, { writeId, session, ordered: true, guard }, operations);
  }

  /** Under an access policy, a client ID must have at least 22 characters. */
  #newClientId(): string {
    return Buffer.from(this.#shared.host.runtime.randomBytes(16)).toString('base64url');
  }
}
