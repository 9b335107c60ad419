import { decodeReplies, PERMISSION_READ, type Acl, type Zxid } from '@zkl/wire';
import type { AttachedSession, Link } from '../host-interface.ts';
import { JuteError, type JuteReader } from '../jute.ts';
import { AuthIds } from '../operations/auth-ids.ts';
import { EMPTY, type ClientContext, type Response } from '../operations/client-context.ts';
import { ERROR, EVENT, OP } from '../protocol.ts';
import type { PendingEvents } from '../watches/encoded-event-buffer.ts';
import type { WatchIndex } from '../watches/watch-index.ts';
import { Fifo } from './fifo.ts';
import type { FrameOutput } from './frame-output.ts';
import { Heartbeats } from './heartbeats.ts';
import { decodeBody, Request } from './request.ts';
import { RequestQueue } from './request-queue.ts';
import type { SharedState } from './shared-state.ts';
import { WriteSequencer } from './write-sequencer.ts';

const FRAME_HEADER_BYTES = 12;
/** The most that Node.js reads from a socket at once. */
const CHUNK_BYTES = 65_536;

/** What a session needs from its connection. */
export interface SessionConnection {
  readonly link: Link;
  readonly output: FrameOutput;
  /** Schedules a call of `advance` and `submit`. */
  wake(): void;
  /** Like `wake`, after the output grew. May close the connection. */
  onOutput(): void;
  close(reason: string): void;
  /** Closes the connection because it exceeded a limit. */
  drop(reason: string): void;
  /** Closes the connection because of an exception. */
  fail(error: unknown): void;
  /** Logs why the client is refused, since it sees only AUTHFAILED. */
  onSaslRequest(): void;
}

/** The requests, watches and heartbeats of a connection whose session is attached. */
export class ClientSession implements ClientContext {
  readonly link: Link;
  readonly auth: AuthIds;
  readonly watches: WatchIndex;
  readonly watchedPaths = new Map<string, number>();
  isClosed = false;
  readonly queue: RequestQueue;
  readonly heartbeats: Heartbeats;
  readonly #shared: SharedState;
  readonly #connection: SessionConnection;
  readonly #writes: WriteSequencer;
  readonly #pings = new Fifo<{ readonly xid: number; readonly heartbeat: number }>();
  /**
   * Requests that were read ahead while waiting events filled the output, so that the pings behind
   * them are answered. They enter the queue when it has room.
   */
  readonly #deferred = new Fifo<Request>();
  #deferredBytes = 0;
  /** Starts the auth request at the end of the queue, once all earlier requests are done. */
  #startAuth: (() => void) | undefined;
  /** A request keeps its whole chunk in memory, so it is charged for the pings before it. */
  #pingBytes = 0;
  #state: 'open' | 'authenticating' | 'closing' | 'sessionClosed' = 'open';

  constructor(
    shared: SharedState,
    connection: SessionConnection,
    attached: AttachedSession,
    connect: { readonly lastSeen: Zxid; readonly atMs: number },
  ) {
    const { link, output } = connection;
    this.#shared = shared;
    this.#connection = connection;
    this.link = link;
    this.watches = shared.watches.index;
    this.auth = new AuthIds(link, shared.limits.authIdsMax);
    this.heartbeats = new Heartbeats(attached.timeoutMs, connect.atMs, (number) => link.ping(number));
    this.queue = new RequestQueue(shared, this, output, connect.lastSeen, {
      onOutput: () => connection.onOutput(),
      onResume: () => connection.wake(),
      onBarrierTimeout: () => connection.drop('slow reads between pipelined writes delayed all other clients'),
      onLastResponse: ({ op }) => {
        if (op === OP.closeSession) this.#state = 'sessionClosed';
        connection.close('the last response was sent');
      },
    });
    this.#writes = new WriteSequencer(shared, this, attached, {
      hasReadBefore: (write) => this.queue.hasReadBefore(write),
      runReadsBefore: (write) => {
        try {
          this.queue.runReadsBefore(write);
        } catch (error) {
          connection.fail(error);
        }
      },
    });
  }

  get responseBytesMax(): number {
    return this.#shared.limits.responseBytesMax;
  }

  get frameBytesMax(): number {
    return this.#shared.host.frameBytesMax;
  }

  /** The number of requests that await a response. */
  get outstanding(): number {
    return this.#requestCount + this.#pings.length;
  }

  /** The same without pings. */
  get #requestCount(): number {
    return this.queue.length + this.#deferred.length;
  }

  /** The memory that those requests hold. */
  get requestBytes(): number {
    return this.queue.bytes + this.#deferredBytes;
  }

  get hasDeferredRequests(): boolean {
    return this.#deferred.length > 0;
  }

  get acceptsRequests(): boolean {
    if (this.#state !== 'open' || this.#pings.length >= this.#shared.limits.requestsMax) return false;
    return this.#hasRoom || this.#mayReadAhead;
  }

  get #hasRoom(): boolean {
    return !this.hasDeferredRequests && this.queue.hasRoom;
  }

  /** True if the output is full of events that wait for the server, and not for the client. */
  get #mayReadAhead(): boolean {
    const { output } = this.#connection;
    const { requestsMax, readAheadBytesMax } = this.#shared.limits;
    if (this.#deferred.length >= requestsMax || this.#deferredBytes >= readAheadBytesMax) return false;
    return output.hasEvents && !output.isBlocked && this.queue.isOutputFull;
  }

  get isSessionClosed(): boolean {
    return this.#state === 'sessionClosed';
  }

  /** After `closeSession`, no heartbeat can be confirmed, and there is no session to trust. */
  allowsOutput(nowMs: number): boolean {
    return this.#state === 'sessionClosed' || this.heartbeats.allowsOutput(nowMs);
  }

  onRequest(frame: JuteReader, nowMs: number): void {
    const request = new Request(frame.int(), frame.int(), this.#pingBytes + frame.left + FRAME_HEADER_BYTES, nowMs);
    const { op } = request;
    this.#shared.counters.onRequest(op);
    this.#pingBytes = op === OP.ping ? Math.min(request.bytes, CHUNK_BYTES) : 0;
    if (op === OP.ping) return this.#pings.push({ xid: request.xid, heartbeat: this.heartbeats.onPing() });
    if (op === OP.auth) this.#decodeAuth(request, frame);
    else decodeBody(request, frame, this);
    if (op === OP.sasl) this.#connection.onSaslRequest();
    if (op === OP.closeSession || request.response === ERROR.authFailed) this.#state = 'closing';
    if (this.#hasRoom) return this.#enqueue(request, nowMs);
    this.#deferred.push(request);
    this.#deferredBytes += request.bytes;
  }

  #enqueue(request: Request, nowMs: number): void {
    this.queue.add(request);
    if (request.write !== undefined || request.syncPath !== undefined) this.#writes.add(request);
    else if (this.queue.length === 1) this.queue.advance(nowMs);
  }

  onReplies(bytes: Uint8Array, nowMs: number): void {
    const replies = decodeReplies(bytes);
    if (replies === undefined) throw new Error('the link sent replies that cannot be decoded');
    const hasResponses = replies.every((reply) => this.#writes.onReply(reply));
    this.queue.advance(nowMs, !hasResponses || this.#state === 'closing');
    if (!hasResponses) this.#connection.close('a write failed with an error that ZooKeeper lacks');
  }

  onEvents(events: PendingEvents): void {
    try {
      this.queue.addEvents(events);
    } catch (error) {
      this.#connection.fail(error);
    }
  }

  /** Authorizes an event when it is sent, because grants and ACLs can change at any time. */
  admitEvent(type: number, path: string, acl: Acl): boolean {
    const isAllowed = this.auth.allows(acl, PERMISSION_READ) && this.link.maySee(path, type === EVENT.childrenChanged);
    if (isAllowed) this.#shared.counters.framesSent += 1;
    return isAllowed;
  }

  /** Adds all responses that are ready to the output. */
  advance(nowMs: number): void {
    this.queue.advance(nowMs);
    while (this.hasDeferredRequests && this.queue.hasRoom && !this.isClosed) {
      const request = this.#deferred.shift()!;
      this.#deferredBytes -= request.bytes;
      this.#enqueue(request, nowMs);
    }
    while ((this.#pings.first?.heartbeat ?? Infinity) <= this.heartbeats.confirmed) {
      this.queue.respondToPing(this.#pings.shift()!.xid, this.#requestCount === 0);
    }
  }

  /** Passes new writes, heartbeats and tokens to the link. */
  submit(nowMs: number): void {
    this.auth.clearCache();
    this.#writes.submit();
    // A heartbeat that arrives after `closeSession` would end the link before the response.
    if (this.#state !== 'closing' || this.queue.length > 1 || this.hasDeferredRequests)
      this.heartbeats.sendIfDue(nowMs);
    if (this.#startAuth !== undefined && this.#requestCount === 1) this.#startAuth();
  }

  close(): void {
    this.isClosed = true;
    this.#writes.close();
    while (this.#pings.length > 0) this.#pings.shift();
    while (this.hasDeferredRequests) this.#deferred.shift();
    this.watches.removeAll(this, this.#shared.host.runtime);
  }

  #decodeAuth(request: Request, frame: JuteReader): void {
    let attempt: ReturnType<AuthIds['decodeAuth']>;
    try {
      attempt = this.auth.decodeAuth(frame);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      attempt = false;
    }
    if (typeof attempt === 'boolean') return void (request.response = authResponse(attempt));
    const authenticate = attempt;
    // Earlier requests keep the old caller and auth IDs, and later ones get the new.
    this.#state = 'authenticating';
    this.#startAuth = () => {
      this.#startAuth = undefined;
      authenticate().then(
        (isAccepted) => {
          request.response = authResponse(isAccepted);
          this.#state = isAccepted ? 'open' : 'closing';
          this.#writes.resetClientId();
          this.#connection.wake();
        },
        (error: unknown) => this.#connection.fail(error),
      );
    };
  }
}

function authResponse(isAccepted: boolean): Response {
  return isAccepted ? EMPTY : ERROR.authFailed;
}
