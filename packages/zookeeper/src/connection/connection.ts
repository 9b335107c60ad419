import type { AttachedSession, ClientSocket, Link, LinkEvents, PartialFrame } from '../host-interface.ts';
import { JuteError } from '../jute.ts';
import { ClientSession, type SessionConnection } from './client-session.ts';
import {
  CONNECT_BYTES_MAX,
  decodeConnectRequest,
  writeConnectResponse,
  type ReceivedConnectRequest,
} from './connect-frames.ts';
import { FrameInput } from './frame-input.ts';
import { FrameOutput } from './frame-output.ts';
import type { SharedState } from './shared-state.ts';

/**
 * The socket of one ZooKeeper client: the connect request, flow control, limits and closing.
 * Everything that happens leads to one call of `#run`, which ends with at most one socket write.
 * An exception closes this connection and no other.
 */
export class Connection implements SessionConnection {
  readonly link: Link;
  readonly output: FrameOutput;
  readonly #shared: SharedState;
  readonly #socket: ClientSocket;
  readonly #input = new FrameInput();
  readonly #acceptedAtMs: number;
  #connectRequest: ReceivedConnectRequest | undefined;
  #session: ClientSession | undefined;
  #partialFrame: PartialFrame | undefined;
  #isPaused = true;
  #isInputEnded = false;
  #isRunDue = false;
  /** True while the server's delivery queue lets this connection send events. */
  #hasTurn = false;
  /** True from a confirmed heartbeat until the next flush, which then does not wait for a turn. */
  #isFlushDue = false;
  #isClosed = false;

  constructor(shared: SharedState, socket: ClientSocket, createLink: (events: LinkEvents) => Link) {
    this.#shared = shared;
    this.#socket = socket;
    this.#acceptedAtMs = shared.host.runtime.nowMs();
    this.output = new FrameOutput(
      socket,
      shared,
      (type, path, acl) => this.#session?.admitEvent(type, path, acl) === true,
    );
    this.link = createLink({
      onAttached: (attached) => this.#handle(() => this.#onAttached(attached)),
      onReplies: (replies) => this.#handle(() => this.#session?.onReplies(replies, this.#nowMs())),
      onPong: (number) => this.#handle(() => this.#onPong(number)),
      onWantsMore: () => this.wake(),
      onEvicted: () => this.drop("the server has no memory left for buffers, and this client's use the most"),
      onEnd: (isExpired, reason) => this.#handle(() => this.#onLinkEnd(isExpired, reason)),
    });
  }

  get #isAttached(): boolean {
    return this.#session !== undefined;
  }

  get outstanding(): number {
    return this.#session?.outstanding ?? 0;
  }

  /** When the oldest event was encoded that waits for another turn, and not for the client. */
  get oldestEventAtMs(): number | undefined {
    return this.output.isBlocked ? undefined : this.output.oldestEventAtMs;
  }

  /** Starts reading. `head` holds the bytes that were read from the socket before. */
  start(head: Buffer): void {
    const socket = this.#socket;
    socket.on('data', (chunk) => this.#onData(chunk));
    socket.on('drain', () => this.#handle(() => (this.output.isBlocked = false)));
    socket.on('end', () => this.#handle(() => this.#onInputEnd()));
    socket.on('close', () => this.#abort('the client closed the connection'));
    this.#onData(head);
  }

  onTick(nowMs: number): void {
    const session = this.#session;
    try {
      if (session === undefined) {
        const { connectTimeoutMs } = this.#shared.limits;
        if (nowMs - this.#acceptedAtMs > connectTimeoutMs) this.close(`no session after ${connectTimeoutMs} ms`);
      } else if (session.heartbeats.isOverdue(nowMs)) {
        this.#closeAndLog('the leader did not confirm a heartbeat within a third of the session timeout');
      } else if (session.heartbeats.isSilent(nowMs)) {
        this.drop('the client neither sent nor read anything for its session timeout');
      } else {
        // The client's pings may be among the requests that this server is too busy to read.
        if ((this.#isPaused || session.hasDeferredRequests) && !this.output.isBlocked) session.heartbeats.onActivity();
        session.submit(nowMs);
      }
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Closes the connection if it may have missed an event or an ordering barrier. The client then
   * reconnects, and `setWatches` reports what has changed.
   */
  onHistoryGap(): void {
    const session = this.#session;
    if (session === undefined || (session.watchedPaths.size === 0 && !session.queue.hasWaitingReads)) return;
    this.#closeAndLog('this server skipped changes, after a snapshot or a very large write');
  }

  wake(): void {
    if (this.#isRunDue || this.#isClosed) return;
    this.#isRunDue = true;
    this.#shared.host.runtime.soon(this.#run);
  }

  onOutput(): void {
    this.#checkMemory();
    this.wake();
  }

  /**
   * Sends what may still be sent, and closes the connection. The session stays open.
   *
   * @param reason - Logged if this refuses a connect request.
   */
  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const shared = this.#shared;
    const session = this.#session;
    if (session === undefined) this.#logRefused(reason);
    // All connections may close at once, so each sends one slice. Whatever follows an unsent event
    // is dropped too, and the client recovers as from any lost connection.
    const eventsMax = session?.isSessionClosed === true ? Infinity : shared.limits.sliceEventsMax;
    if (session?.allowsOutput(this.#nowMs()) ?? true) this.output.flush(eventsMax);
    this.#partialFrame?.end();
    session?.close();
    // The socket may linger, and its listeners must not keep the buffers in memory.
    this.#session = undefined;
    this.#input.clear();
    this.output.clear();
    shared.onClosed(this.#socket);
    try {
      this.link.close();
    } catch (error) {
      this.#logFailure(error);
    }
  }

  /** Closes the connection because it exceeded a limit, and discards its unsent output. */
  drop(reason: string): void {
    this.#logDropped(reason);
    this.#abort(reason);
  }

  onSaslRequest(): void {
    const reason =
      'SASL is not supported: start the client with -Dzookeeper.sasl.client=false, or without its SASL settings';
    this.#shared.log.warn(
      { event: 'zookeeper_connect_refused', address: this.#socket.remoteAddress, reason },
      'refused a ZooKeeper client that asked for SASL authentication',
    );
  }

  fail(error: unknown): void {
    this.#logFailure(error);
    // The output may end with an incomplete frame.
    this.#abort('an internal error occurred');
  }

  #closeAndLog(reason: string): void {
    this.#logDropped(reason);
    this.close(reason);
  }

  #abort(reason: string): void {
    if (this.#isClosed) return;
    this.output.clear();
    this.close(reason);
    this.#socket.destroy();
  }

  /** Runs the handler of an event, then continues with whatever the event has made possible. */
  #handle(handler: () => unknown): void {
    if (this.#isClosed) return;
    try {
      handler();
      this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  #onData(chunk: Buffer): void {
    if (this.#isClosed) return;
    this.#input.push(chunk);
    this.#session?.heartbeats.onActivity();
    this.wake();
  }

  /**
   * A client drops a connection on which it receives nothing for two thirds of its session timeout,
   * and sends no pings while it sends requests. Both lead to a heartbeat, so sending something
   * after each keeps the connection alive however long the delivery queue is.
   */
  #onPong(number: number): void {
    this.#session?.heartbeats.onConfirmed(number);
    this.#isFlushDue = true;
  }

  #onInputEnd(): void {
    this.#isInputEnded = true;
    // The client may have moved to another server. Its requests would get the newest attachment
    // number here, and so pass the fence.
    if (!this.#isAttached) this.close('the client closed the connection');
  }

  readonly #run = (): void => {
    this.#isRunDue = false;
    if (this.#isClosed) return;
    try {
      const nowMs = this.#nowMs();
      const session = this.#session;
      session?.advance(nowMs);
      const isStarved = this.#readFrames(nowMs);
      if (!this.#isClosed) session?.submit(nowMs);
      if (!this.#isClosed) this.#flush();
      if (!this.#isClosed) this.#controlInput(isStarved);
      this.#checkMemory();
    } catch (error) {
      this.fail(error);
    }
  };

  /** Handles buffered frames while there is room. Returns true if it ran out of whole frames. */
  #readFrames(nowMs: number): boolean {
    const { host, counters, limits } = this.#shared;
    const session = this.#session;
    const frameBytesMax = session === undefined ? CONNECT_BYTES_MAX : host.frameBytesMax;
    while (!this.#isClosed && (session?.acceptsRequests ?? this.#connectRequest === undefined)) {
      const next = this.#input.next(frameBytesMax, session && limits.setWatchesBytesMax);
      if (next === 'incomplete') return true;
      if (next !== 'frame') {
        const advice = next === 'tooLong' && session ? ': raise limits.valueBytesMax, which this limit follows' : '';
        this.#closeAndLog(`the length of a frame is not between 8 and ${frameBytesMax} bytes${advice}`);
        break;
      }
      this.#partialFrame?.end();
      this.#partialFrame = undefined;
      counters.framesReceived += 1;
      if (session === undefined) this.#onConnectRequest();
      else session.onRequest(this.#input.frame, nowMs);
    }
    return false;
  }

  #flush(): void {
    const { output } = this;
    const { host, limits, overtakes } = this.#shared;
    const session = this.#session;
    if (output.isEmpty) this.#isFlushDue = false;
    if (session === undefined || output.isEmpty || output.isBlocked) return;
    // The clock is read again, because the process may have been suspended since `#run` began.
    if (!session.allowsOutput(this.#nowMs())) return;
    const { delivery } = host;
    const hasTurn = !output.hasEvents || this.#hasTurn || delivery.maySend;
    const mayOvertake = !hasTurn && (this.#isFlushDue || (output.hasOnlyOwnEvents && overtakes.tryTake()));
    if (!hasTurn && !mayOvertake) return delivery.wait(this.#onTurn);
    const wasFull = session.queue.isOutputFull;
    this.#isFlushDue = false;
    output.flush(hasTurn ? limits.sliceEventsMax : limits.heartbeatEventsMax);
    if (wasFull || !output.isEmpty) host.runtime.nextTurn(() => this.wake());
  }

  readonly #onTurn = (): void => {
    this.#hasTurn = true;
    this.#run();
    this.#hasTurn = false;
  };

  #controlInput(isStarved: boolean): void {
    const buffered = this.#input.bufferedBytes;
    const isDone = this.outstanding === 0 && this.output.isEmpty;
    if (isStarved && this.#isInputEnded && isDone) return this.close('the client closed the connection');
    // A connecting socket is read on, so that its end is noticed.
    const shouldPause = !isStarved && buffered > (this.#isAttached ? 0 : this.#shared.limits.requestBytesMax);
    if (shouldPause && !this.#isPaused) this.#socket.pause();
    else if (!shouldPause && this.#isPaused) this.#socket.resume();
    this.#isPaused = shouldPause;
    if (isStarved && buffered > 0) {
      const onRefused = (): void => this.drop('a frame arrived too slowly, or the server has no memory for it');
      (this.#partialFrame ??= this.#shared.host.partialRequest(onRefused)).hold(buffered);
    } else {
      // Time during which this server does not read must not count against the client.
      this.#partialFrame?.end();
      this.#partialFrame = undefined;
    }
  }

  #checkMemory(): void {
    if (this.#isClosed) return;
    const session = this.#session;
    const unsentBytes = session?.queue.unsentBytes ?? 0;
    const { unsentBytesMax, bufferedBytesMax } = this.#shared.limits;
    if (unsentBytes > unsentBytesMax) return this.drop(`the client left more than ${unsentBytesMax} bytes unread`);
    const bytes = this.#input.bufferedBytes + (session?.requestBytes ?? 0) + unsentBytes;
    if (bytes > bufferedBytesMax) return this.drop(`its requests and responses take over ${bufferedBytesMax} bytes`);
    const { sharedBytes, overheadBytes } = this.output;
    // Shared events are in memory once, unless this connection keeps them because it may not send.
    const isQueued = sharedBytes > 0 && session?.allowsOutput(this.#nowMs()) === true;
    return this.link.setBuffered(isQueued ? bytes - sharedBytes : bytes + overheadBytes);
  }

  #onConnectRequest(): void {
    try {
      this.#connectRequest = decodeConnectRequest(this.#input.frame, this.#shared.host.runtime);
    } catch (error) {
      if (!(error instanceof JuteError)) throw error;
      return this.close('the connect request is malformed');
    }
    this.link.attach(this.#connectRequest);
  }

  #onAttached(attached: AttachedSession): void {
    const request = this.#connectRequest!;
    const connect = { lastSeen: request.lastSeen, atMs: this.#acceptedAtMs };
    this.#session = new ClientSession(this.#shared, this, attached, connect);
    writeConnectResponse(request, attached, this.output.frames);
    this.#shared.counters.framesSent += 1;
  }

  #onLinkEnd(isExpired: boolean, reason: string): void {
    // Clients give up after "expired". One that asked for a new session must try again instead.
    if (isExpired && !this.#isAttached && this.#connectRequest?.session !== undefined)
      writeConnectResponse(this.#connectRequest, undefined, this.output.frames);
    this.close(reason);
  }

  #nowMs(): number {
    return this.#shared.host.runtime.nowMs();
  }

  #logRefused(reason: string): void {
    this.#shared.counters.refusedConnects += 1;
    this.#shared.log.warn(
      { event: 'zookeeper_connect_refused', address: this.#socket.remoteAddress, reason },
      'a ZooKeeper client got no session, which is normal during an election or after its session has expired',
    );
  }

  #logDropped(reason: string): void {
    if (!this.#isAttached) return;
    this.#shared.log.warn(
      { event: 'zookeeper_connection_dropped', address: this.#socket.remoteAddress, reason },
      'closed the connection of a ZooKeeper client, which may reconnect with its session: if this is frequent, check that the client reads its responses, and that the leader is reachable',
    );
  }

  #logFailure(error: unknown): void {
    this.#shared.log.error(
      { event: 'zookeeper_connection_failed', address: this.#socket.remoteAddress, error },
      'an internal error closed the connection of a ZooKeeper client, whose writes in progress may have been applied: report this line with its stack trace',
    );
  }
}
