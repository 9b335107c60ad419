import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import {
  CONNECTION_LOSS,
  ERROR,
  OP,
  type ConnectResponse,
  type MultiResult,
  type RawResponse,
  type Received,
} from '@zkl/zookeeper/testing';
import { keyOf } from '../../shared/zxid-key.ts';
import { showZxid } from '../checker.ts';
import type { CallRecord } from '../checker-records.ts';
import { ZooKeeperConnection } from './connection.ts';
import { auth, CLOSE, isDenied, PING, setWatches } from './operations.ts';
import {
  valuesOf,
  type ConnectionRecord,
  type Operation,
  type RequestRecord,
  type Response,
  type ZooKeeperSessionRecord,
} from '../zookeeper-records.ts';
import type { ClientProcess } from './context.ts';
import { isPersistent, WatchSet } from './watch-set.ts';

interface Pending extends RequestRecord {
  readonly xid: number;
  readonly start: number;
  readonly onTriggered: (() => void) | undefined;
  readonly resolve: (response: Response<never>) => void;
}

const LOST: Response<never> = { error: CONNECTION_LOSS, zxid: 0, value: undefined };

/**
 * One session, as ZooKeeper's Java client keeps it. After a lost connection it tries the next
 * server with its password and last zxid, repeats its auth request and restores its watches. It
 * never resends a request.
 */
export class ZooKeeperSession {
  /** The session as the checkers track it. Undefined until the first connect response. */
  record: ZooKeeperSessionRecord | undefined;
  /** True once the session has expired, or the client has closed or abandoned it. */
  isEnded = false;
  readonly #client: ClientProcess;
  readonly #servers: readonly number[];
  readonly #watches = new WatchSet<(() => void)[]>();
  readonly #pending: Pending[] = [];
  #credentials: ConnectResponse | undefined;
  #connection: ZooKeeperConnection | undefined;
  /** The session's connection, from its connect response until it closes. */
  #established: ConnectionRecord | undefined;
  readonly #waiters: (() => void)[] = [];
  #lastZxid: Zxid = ZXID_ZERO;
  /** When a server wrote the last frame that has arrived, in virtual time. */
  #inputSentAt = 0;
  #attempts = 0;
  #requests = 0;
  #isClosing = false;

  constructor(client: ClientProcess) {
    this.#client = client;
    this.#servers = client.random.shuffled(Array.from({ length: client.context.machines }, (_, index) => index + 1));
    this.#connect();
  }

  /**
   * Whether the client may rely on its ZooKeeper session: it is connected, and cannot have timed
   * out.
   */
  get isTrusted(): boolean {
    const isAlive = this.#client.node.process.isAlive;
    return this.#established !== undefined && !this.#isClosing && isAlive && !this.#mayHaveTimedOut;
  }

  get #mayHaveTimedOut(): boolean {
    return this.#remainingMs <= 0;
  }

  /**
   * The Java client trusts its session for two thirds of the timeout after any input. No server can
   * make up for input that is delayed on its way, or for clock drift, so the time counts from the
   * server's write, and excludes the drift.
   */
  get #remainingMs(): number {
    const { context, settings } = this.#client;
    const { skew } = context.settings;
    const trustedMs = settings.sessionTimeoutMs * (1 / (1 + skew) - 1 / (3 * (1 - skew)));
    return (this.#inputSentAt + trustedMs * UNITS_PER_MS - context.machine.queue.now) / UNITS_PER_MS;
  }

  /** Waits for a connection. Resolves to false if the session has ended. */
  async connected(): Promise<boolean> {
    while (this.#established === undefined && !this.isEnded) await this.changed();
    return !this.isEnded;
  }

  /** Resolves when the session connects or ends, or `wake` is called. */
  changed(): Promise<void> {
    return new Promise((resolve) => this.#waiters.push(resolve));
  }

  wake(): void {
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  /** Sends a request at once, or resolves to a connection loss. `onTriggered` is its watcher. */
  send<T>(operation: Operation<T>, onTriggered?: () => void): Promise<Response<T>> {
    const connection = this.#established;
    if (connection === undefined || this.#isClosing) return Promise.resolve(LOST);
    const { context } = this.#client;
    return new Promise((resolve) => {
      const number = ++this.#requests;
      const xid = operation.request.xid ?? number;
      const [start, committedBefore] = [context.machine.queue.now, context.committed.last];
      const request: Pending = { connection, number, operation, committedBefore, xid, start, onTriggered, resolve };
      this.#pending.push(request);
      context.check((checker) => checker.onZooKeeperRequest?.(request));
      if (context.trace.isPrinted) this.#client.log(`sends #${number} ${operation.what}`);
      this.#connection!.send(operation.request, xid);
    });
  }

  /** Sends `closeSession` once. If that is lost, the session expires. */
  async close(): Promise<void> {
    const closed = this.send(CLOSE);
    this.#isClosing = true;
    await closed;
    this.abandon();
  }

  /** Closes the connection, whatever is in flight, and continues on the next server. */
  move(): void {
    if (this.#established !== undefined) this.#connection!.close();
  }

  abandon(): void {
    this.isEnded = true;
    this.#connection?.close();
    this.wake();
  }

  #connect(): void {
    if (this.isEnded) return;
    const { node, settings } = this.#client;
    const to = this.#servers[this.#attempts++ % this.#servers.length]!;
    const options = { ...this.#credentials, timeoutMs: settings.sessionTimeoutMs, lastSeen: this.#lastZxid };
    this.#client.log(`connects to ${to}`);
    this.#connection = new ZooKeeperConnection(node, to, options, {
      onConnected: (response) => this.#onConnected(response, to),
      onReceived: (received) => this.#onReceived(received),
      onIdle: () => void this.send(PING),
      onClosed: () => this.#onClosed(),
    });
  }

  #onConnected(response: ConnectResponse, to: number): void {
    const client = this.#client;
    const { context } = client;
    if (response.timeoutMs === 0) return this.#onExpired();
    context.count(this.record === undefined ? 'zookeeper session opened' : 'zookeeper session resumed');
    this.#credentials ??= response;
    this.#inputSentAt = this.#connection!.inputSentAt;
    const session = (this.record ??= {
      client,
      id: keyOf(response.session),
      kind: 'zookeeper',
      remainingMs: () => (this.isTrusted ? this.#remainingMs : 0),
      isOver: () => !this.isTrusted,
      mayHaveTimedOut: () => this.#mayHaveTimedOut,
      isDenied: (path) => isDenied(client.user, path),
    });
    context.onSession(session);
    const name = `${client.name} (session ${showZxid(session.id)}, connection ${this.#attempts} to server ${to})`;
    const connection = { name, session, lastSeen: keyOf(this.#lastZxid), pending: this.#pending };
    this.#established = connection;
    context.trace.line(0, `${name} is connected`);
    context.check((checker) => checker.onZooKeeperConnected?.(connection));
    void this.send(auth(client.user));
    this.#restoreWatches();
    this.wake();
  }

  /** The Java client splits a long list of watches into several requests, persistent ones last. */
  #restoreWatches(): void {
    const { all } = this.#watches;
    const oneShot = all.filter((watch) => !isPersistent(watch));
    const first = oneShot.splice(0, this.#client.random.below(oneShot.length + 1));
    for (const batch of [first, [...oneShot, ...all.filter(isPersistent)]]) {
      if (batch.length > 0) void this.send(setWatches(this.#lastZxid, batch));
    }
  }

  #onExpired(): void {
    const { context, name } = this.#client;
    const { record } = this;
    this.#client.log('is told that its session has expired');
    context.count('zookeeper session expired');
    if (record === undefined) context.violate('zookeeper-expired-is-true', `${name} asked for a new session`);
    else context.check((checker) => checker.onZooKeeperExpired?.(record));
    this.abandon();
  }

  #onReceived(received: Received): void {
    const { context } = this.#client;
    this.#inputSentAt = this.#connection!.inputSentAt;
    if (received.kind === 'response') return this.#onResponse(received);
    this.#client.log(`receives event ${received.type} of ${received.path}`);
    context.count('zookeeper event');
    context.check((checker) => checker.onZooKeeperEvent?.(this.#established!, received));
    for (const { state } of this.#watches.onEvent(received)) for (const watcher of state.splice(0)) watcher();
  }

  #onResponse(raw: RawResponse): void {
    const { context } = this.#client;
    const index = this.#pending.findIndex(({ xid }) => xid === raw.xid);
    const request = this.#pending.splice(index, 1)[0]!;
    const { watch, path, kind } = request.operation;
    const response = { zxid: keyOf(raw.zxid), error: errorOf(raw), value: raw.value as never };
    if (context.trace.isPrinted)
      this.#client.log(`receives #${request.number}: error ${response.error} at ${showZxid(response.zxid)}`);
    context.trace.add(6, 0, raw.zxid.counter + response.error);
    context.count(`zookeeper ${kind}${response.error === ERROR.noAuth ? ' denied' : ''}`);
    context.check((checker) => checker.onZooKeeperResponse?.(request, response));
    const watchers = watch && this.#watches.onResponse(watch, path!, response.error, [])?.state;
    if (request.onTriggered !== undefined) watchers?.push(request.onTriggered);
    this.#finish(request, response);
  }

  #onClosed(): void {
    const { random, settings, context } = this.#client;
    if (this.#established !== undefined && !this.#isClosing) context.count('zookeeper connection lost');
    this.#client.log('is disconnected');
    this.#lastZxid = this.#connection!.raw.lastZxid;
    this.#connection = this.#established = undefined;
    for (const request of this.#pending.splice(0)) this.#finish(request, LOST);
    if (!this.isEnded) setTimeout(() => this.#connect(), random.below(settings.reconnectMs));
  }

  #finish(request: Pending, response: Response<never>): void {
    const { kind } = request.operation;
    if (kind === 'read' || kind === 'write' || kind === 'sync')
      this.#client.context.onCall(this.#callOf(request, response));
    request.resolve(response);
  }

  /**
   * Converts a ZooKeeper request to a call record, so that the checkers of SDK calls can check it.
   */
  #callOf({ connection, number, operation, start }: Pending, { error, zxid, value }: Response): CallRecord {
    const { machine, committed } = this.#client.context;
    const { kind, what, path, effects = [] } = operation;
    const values = valuesOf(operation);
    const isMissing = kind === 'read' && error === ERROR.noNode;
    const isDone = error === ERROR.ok || isMissing;
    // A header may have a later zxid than its write. Only a value shows the exact one.
    const isPlaced = values.length > 0;
    return {
      client: this.#client,
      stream: `session ${connection.session.id}`,
      number,
      what,
      start,
      end: machine.queue.now,
      consistency: isPlaced ? 'write' : kind === 'read' ? 'local' : 'linearizable',
      values,
      outcome: isDone ? 'done' : error === CONNECTION_LOSS ? 'unknown' : 'rejected',
      zxid: isPlaced ? (committed.zxidOfValue(values[0]!) ?? zxid) : zxid,
      seen: isMissing
        ? [{ kind: 'znode', path: path!, znode: undefined }]
        : isDone
          ? (operation.seen?.(value) ?? [])
          : [],
      // Only the response has the full path of a sequential create.
      effects: !isPlaced ? [] : typeof value === 'string' ? [{ ...effects[0]!, path: value }] : effects,
    };
  }
}

function errorOf({ op, error, value }: RawResponse): number {
  if (op !== OP.multi || error !== ERROR.ok) return error;
  return (value as MultiResult[]).find((result) => result.error !== ERROR.ok)?.error ?? ERROR.ok;
}
