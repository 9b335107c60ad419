import { finishRead } from '@zkl/state-machine';
import { compareZxids, ZXID_ZERO, type Zxid } from '@zkl/wire';
import { JuteWriter } from '../jute.ts';
import type { ClientContext, Response } from '../operations/client-context.ts';
import { errorNumber } from '../operations/error-numbers.ts';
import { writeResult } from '../operations/writes.ts';
import { ERROR, JAVA_FRAME_BYTES_MAX, OP } from '../protocol.ts';
import type { PendingEvents } from '../watches/encoded-event-buffer.ts';
import { Fifo } from './fifo.ts';
import type { FrameOutput } from './frame-output.ts';
import type { Request } from './request.ts';
import type { SharedState } from './shared-state.ts';

/** Callbacks from a queue to its connection. */
export interface QueueEvents {
  /** Output grew outside of `advance`. May close the queue. */
  onOutput(): void;
  /** The queue can continue after a pause. */
  onResume(): void;
  /** Reads have delayed the state machine for too long. Must close the queue. */
  onBarrierTimeout(): void;
  /** The response that was just added to the output is the last one of the connection. */
  onLastResponse(request: Request): void;
}

/**
 * Orders the responses and watch events of one connection:
 *
 * 1. Responses are sent in request order. Only pings are exempt.
 * 2. The zxid in response headers never decreases, and all events up to it were sent before it.
 * 3. An event is sent before any response that shows its change, and after the response that set
 *    its watch.
 * 4. A read sees all earlier writes of the connection, and nothing ordered after its next write.
 *
 * A read runs when it reaches the head of the queue, or else at the ordering barrier of the next
 * write. In that case its response is held until its turn, and so are all events after it. A
 * large read takes several turns of the event loop, so the next write waits for it instead.
 */
export class RequestQueue {
  /** The memory that the queued requests hold. */
  bytes = 0;
  readonly #shared: SharedState;
  readonly #client: ClientContext;
  readonly #output: FrameOutput;
  readonly #events: QueueEvents;
  readonly #requests = new Fifo<Request>();
  readonly #waitingReads = new Fifo<Request>();
  readonly #waitingScans = new Set<Request>();
  #lastWriteSequence = 0;
  /** The reads that ran at a barrier. Their frames are in `#held`, from `#heldStart` on. */
  readonly #heldReads = new Fifo<Request>();
  #lastHeldRead: Request | undefined;
  readonly #held = new JuteWriter();
  #heldStart = 0;
  #heldEventBytes = 0;
  #sequence = 0;
  #lastReadSequence = 0;
  /** The time spent on reads since the queue last yielded. */
  #readMs = 0;
  #isYielding = false;

  /** @param lastSeen - The last zxid that the client saw on an earlier connection. */
  constructor(shared: SharedState, client: ClientContext, output: FrameOutput, lastSeen: Zxid, events: QueueEvents) {
    this.#shared = shared;
    this.#client = client;
    this.#output = output;
    output.zxid = lastSeen;
    this.#events = events;
  }

  get length(): number {
    return this.#requests.length;
  }

  get unsentBytes(): number {
    return this.#output.unsentBytes + this.#held.length - this.#heldStart + this.#heldEventBytes;
  }

  get hasWaitingReads(): boolean {
    return this.#waitingReads.length > 0;
  }

  /** Whether another request may be added. */
  get hasRoom(): boolean {
    const { limits } = this.#shared;
    if (this.#isYielding || this.length >= limits.requestsMax || this.bytes >= limits.requestBytesMax) return false;
    return this.#waitingScans.size < limits.scansMax && !this.isOutputFull;
  }

  get isOutputFull(): boolean {
    return this.unsentBytes >= this.#shared.limits.unsentBytesPause;
  }

  add(request: Request): void {
    request.sequence = ++this.#sequence;
    this.bytes += request.bytes;
    this.#requests.push(request);
    request.lastReadSequence = this.#lastReadSequence;
    if (request.write !== undefined) this.#findLargeRead(request);
    if (request.read === undefined) return;
    this.#lastReadSequence = request.sequence;
    this.#waitingReads.push(request);
    if (request.read.isScan) this.#waitingScans.add(request);
  }

  #findLargeRead(write: Request): void {
    const after = this.#lastWriteSequence;
    this.#lastWriteSequence = write.sequence;
    if (this.#waitingScans.size === 0) return;
    for (const scan of this.#waitingScans) {
      if (scan.sequence > after && (scan.steps !== undefined || scan.read?.isLarge?.(this.#client) === true))
        write.largeRead = scan;
    }
  }

  /**
   * Moves responses to the output, up to the first request that must wait.
   *
   * @param isLastChance - The connection is about to close, so it cannot wait for a time slice.
   */
  advance(nowMs: number, isLastChance = false): void {
    const { watches, counters } = this.#shared;
    watches.dispatch();
    if (watches.isBehind && this.length > 0 && !this.#takeEvents(isLastChance)) return;
    for (let request = this.#requests.first; request !== undefined; request = this.#requests.first) {
      if (this.#client.isClosed || !this.#respond(request)) return;
      this.#requests.shift();
      this.bytes -= request.bytes;
      counters.onResponse(nowMs - request.arrivedAtMs);
      if ((request.write ?? request.syncPath) === undefined) this.#client.link.countRequest(isFailure(request), nowMs);
      if (isLast(request)) this.#events.onLastResponse(request);
    }
  }

  /**
   * Takes this connection's events from a watch table that is behind. Many connections with many
   * watches may ask in one turn, so it counts as a slow read. Returns false if it must wait.
   */
  #takeEvents(isLastChance: boolean): boolean {
    const { watches, host } = this.#shared;
    const { link, watchedPaths } = this.#client;
    if (link.isSliceSpent && watchedPaths.size > 0 && !isLastChance) {
      this.#yield(false);
      return false;
    }
    const startMs = host.runtime.nowMs();
    watches.deliverTo(this.#client);
    link.chargeSlice(host.runtime.nowMs() - startMs);
    return true;
  }

  /**
   * Adds a ping response, which overtakes the queue. Call `advance` first.
   *
   * @param isIdle - False if a request waits. It may be a `setWatches`, which still reports changes
   *   from before the applied zxid.
   */
  respondToPing(xid: number, isIdle: boolean): void {
    const { watches, host, counters } = this.#shared;
    if (isIdle && !watches.isBehind) this.#raiseSentZxid(host.appliedZxid);
    counters.framesSent += 1;
    this.#output.addPingResponse(xid);
  }

  addEvents(events: PendingEvents): void {
    const last = this.#lastHeldRead;
    if (last === undefined) this.#output.addEvents(events);
    else {
      (last.heldEvents ??= []).push(events);
      this.#heldEventBytes += events.bytes;
    }
    this.#events.onOutput();
  }

  hasReadBefore(write: Request): boolean {
    return (this.#waitingReads.first?.sequence ?? Infinity) < write.sequence;
  }

  /** Runs the reads that precede a write, just before that write is applied. */
  runReadsBefore(write: Request): void {
    const { watches, host, limits } = this.#shared;
    watches.dispatch();
    if (this.hasReadBefore(write)) watches.deliverTo(this.#client);
    while (!this.#client.isClosed && this.hasReadBefore(write)) {
      // A barrier cannot yield, and after it the read would see too late a state.
      if (this.#readMs >= limits.barrierMsMax) return this.#events.onBarrierTimeout();
      const request = this.#waitingReads.first!;
      const zxid = isSetWatches(request) ? this.#output.zxid : host.appliedZxid;
      request.heldBytes = this.#runRead(request, this.#held, () => zxid, true)!;
      request.readZxid = zxid;
      this.#heldReads.push(request);
      this.#lastHeldRead = request;
      this.#events.onOutput();
    }
  }

  /** Adds the response of the first request to the output. Returns false if it must wait. */
  #respond(request: Request): boolean {
    const { frames } = this.#output;
    const { reply, response, xid, op } = request;
    if (reply !== undefined) {
      const error = reply.kind === 'error' ? errorNumber(reply.code)! : ERROR.ok;
      const start = this.#beginFrame(frames, xid, this.#raiseSentZxid(reply.zxid), error);
      if (error === ERROR.ok) writeResult(op, request.write!, reply, this.#client, frames);
      frames.endFrame(start);
    } else if (request.readZxid !== undefined) this.#release(request, request.readZxid);
    else if (request.read !== undefined) {
      const hasBegun = request.steps !== undefined;
      if (this.#isYielding || (!hasBegun && this.isOutputFull)) return false;
      if (this.#client.link.isSliceSpent) this.#yield(hasBegun);
      // A client may restore its watches in several requests, which all refer to its last zxid.
      const zxid = (): Zxid => (isSetWatches(request) ? this.#output.zxid : this.#currentZxid());
      while (!this.#isYielding && !this.#client.isClosed) if (this.#runRead(request, frames, zxid)) return true;
      return false;
    } else if (response === undefined) return false;
    else this.#writeFrame(frames, xid, op === OP.auth ? ZXID_ZERO : this.#currentZxid(), response);
    return true;
  }

  /**
   * Runs the first waiting read, or one step of it unless it is at a barrier. Returns the size of
   * its response, or undefined if it needs more steps.
   */
  #runRead(request: Request, out: JuteWriter, zxid: () => Zxid, isAtBarrier = false): number | undefined {
    const read = request.read!;
    const startMs = this.#shared.host.runtime.nowMs();
    let response = request.steps ?? read.run(this.#client);
    if (typeof response === 'object') {
      const step = isAtBarrier ? { done: true as const, value: finishRead(response) } : response.next();
      request.steps = response;
      if (step.done !== true) return void this.#yieldIfDue(startMs, true);
      response = step.value;
    }
    this.#waitingReads.shift();
    request.read = request.steps = undefined;
    if (typeof response === 'number') request.response = response;
    const start = out.length;
    this.#writeFrame(out, request.xid, zxid(), response);
    const bytes = out.length - start;
    if (bytes - 4 > JAVA_FRAME_BYTES_MAX) this.#onOversized(read.path, bytes);
    if (read.isScan) this.#waitingScans.delete(request);
    this.#yieldIfDue(startMs, false);
    return bytes;
  }

  #release(request: Request, zxid: Zxid): void {
    const held = this.#held;
    // The headers before it may have a higher zxid than a `setWatches` had when it ran.
    const header = this.#output.frames.length;
    this.#output.frames.raw(held.bytes, this.#heldStart, (this.#heldStart += request.heldBytes));
    const { epoch, counter } = this.#raiseSentZxid(zxid);
    this.#output.frames.setInt(header + 8, epoch).setInt(header + 12, counter);
    for (const events of request.heldEvents ?? []) {
      this.#heldEventBytes -= events.bytes;
      this.#output.addEvents(events);
    }
    this.#heldReads.shift();
    if (this.#lastHeldRead === request) {
      this.#lastHeldRead = undefined;
      this.#heldStart = 0;
      held.take();
    } else if (2 * this.#heldStart > held.length) {
      held.bytes.copyWithin(0, this.#heldStart, held.length);
      held.length -= this.#heldStart;
      this.#heldStart = 0;
    }
  }

  /** The highest zxid up to which all events are in the output. */
  #currentZxid(): Zxid {
    return this.#raiseSentZxid(this.#heldReads.first?.readZxid ?? this.#shared.host.appliedZxid);
  }

  #raiseSentZxid(zxid: Zxid): Zxid {
    if (compareZxids(zxid, this.#output.zxid) > 0) this.#output.zxid = zxid;
    return this.#output.zxid;
  }

  #beginFrame(out: JuteWriter, xid: number, zxid: Zxid, error: number): number {
    const start = out.beginFrame();
    out.int(xid).zxid(zxid).int(error);
    this.#shared.counters.framesSent += 1;
    return start;
  }

  #writeFrame(out: JuteWriter, xid: number, zxid: Zxid, response: Response): void {
    const start = this.#beginFrame(out, xid, zxid, typeof response === 'number' ? response : ERROR.ok);
    if (typeof response !== 'number') response(out);
    out.endFrame(start);
  }

  #yieldIfDue(startMs: number, hasBegun: boolean): void {
    const { host, limits } = this.#shared;
    const { link } = this.#client;
    const elapsedMs = host.runtime.nowMs() - startMs;
    link.chargeSlice(elapsedMs);
    // One pause of the process, such as a garbage collection, must not close the connection.
    this.#readMs += Math.min(elapsedMs, limits.barrierMsMax / 2);
    if (this.#readMs >= limits.readSliceMs || (hasBegun && link.isSliceSpent)) this.#yield(hasBegun);
  }

  #yield(hasBegun: boolean): void {
    if (this.#isYielding) return;
    this.#isYielding = true;
    const { link } = this.#client;
    const resume = (): void => {
      this.#isYielding = false;
      this.#readMs = 0;
      this.#events.onResume();
    };
    if (link.isSliceSpent) link.awaitSlice(resume, hasBegun);
    else this.#shared.host.runtime.nextTurn(resume);
  }

  #onOversized(path: string | undefined, bytes: number): void {
    this.#shared.counters.oversizedResponses += 1;
    this.#shared.log.warn(
      { event: 'zookeeper_response_oversized', path: path?.slice(0, 256), bytes },
      "a response exceeds 1 MiB, so ZooKeeper's Java client drops its connection unless jute.maxbuffer is raised: raise it, or reduce the znode's children or data",
    );
  }
}

/** For `exists`, a missing znode is a result, as in zkl's own protocols. */
function isFailure({ op, response }: Request): boolean {
  return typeof response === 'number' && (op !== OP.exists || response !== ERROR.noNode);
}

function isSetWatches({ op }: Request): boolean {
  return op === OP.setWatches || op === OP.setWatches2;
}

/** Clients ignore an error of `setWatches`, and would wait for events that never come. */
function isLast(request: Request): boolean {
  if (request.op === OP.closeSession || request.response === ERROR.authFailed) return true;
  return request.response === ERROR.systemError && isSetWatches(request);
}
