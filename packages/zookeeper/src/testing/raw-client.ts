import { compareZxids, ZXID_ZERO, type SessionId, type Zxid } from '@zkl/wire';
import { FrameInput } from '../connection/frame-input.ts';
import { JuteError, JuteWriter, type JuteReader } from '../jute.ts';
import { XID } from '../protocol.ts';
import type { RawRequest } from './requests.ts';

/** The error of requests that had no response when the connection closed. No server sends it. */
export const CONNECTION_LOSS = -4;

/** The fields of a connect request. The defaults open a new session with a timeout of 30 s. */
export interface ConnectOptions {
  readonly timeoutMs?: number;
  readonly session?: SessionId;
  readonly password?: Uint8Array;
  readonly lastSeen?: Zxid;
  /** False omits the last field, as clients from before ZooKeeper 3.4 do. Default true. */
  readonly hasReadOnlyField?: boolean;
}

/** A connect response. Spread it into `ConnectOptions` to resume the session. */
export interface ConnectResponse {
  /** 0 if the session has expired. */
  readonly timeoutMs: number;
  readonly session: SessionId;
  readonly password: Uint8Array;
  readonly hasReadOnlyField: boolean;
}

/** The response to a request. `value` is undefined unless `error` is 0. */
export interface RawResponse<T = unknown> {
  readonly kind: 'response';
  readonly op: number;
  readonly xid: number;
  readonly zxid: Zxid;
  readonly error: number;
  readonly value: T | undefined;
}

/** A watch event. `type` is one of `EVENT`. */
export interface WatchEvent {
  readonly kind: 'event';
  readonly type: number;
  readonly path: string;
}

/** A frame after the connect response. */
export type Received = RawResponse | WatchEvent;

interface Pending {
  readonly xid: number;
  readonly request: RawRequest;
  readonly resolve: (response: RawResponse<never>) => void;
}

/**
 * One connection of a ZooKeeper client, for tests. It has no transport and no timers: it never
 * pings, retries or reconnects by itself. Requests can be pipelined, also behind the connect
 * request. Responses are matched by xid, so that a test can check their order in `received`.
 */
export class RawClient {
  /** All responses and events, in the order of their arrival. */
  readonly received: Received[] = [];
  /** Called for each of them, before the promise of a response resolves. */
  onReceived: ((received: Received) => void) | undefined;
  /** The highest zxid in a response header. */
  lastZxid: Zxid = ZXID_ZERO;
  isClosed = false;
  /** Resolves when the connection has closed. */
  readonly closed: Promise<void>;
  readonly #write: (bytes: Buffer) => void;
  readonly #input = new FrameInput();
  readonly #out = new JuteWriter();
  readonly #pending: Pending[] = [];
  #onConnected: ((response: ConnectResponse | undefined) => void) | undefined;
  #resolveClosed: (() => void) | undefined;
  #xid = 0;

  /** @param write - Sends bytes to the server. Pass the server's bytes to `onData`. */
  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve));
  }

  get events(): WatchEvent[] {
    return this.received.filter((received) => received.kind === 'event');
  }

  /** Sends the connect request. Resolves to undefined if the server closes without a response. */
  connect(options: ConnectOptions = {}): Promise<ConnectResponse | undefined> {
    const { timeoutMs = 30_000, session = ZXID_ZERO, password = new Uint8Array(16), lastSeen = ZXID_ZERO } = options;
    const out = this.#out;
    const start = out.beginFrame();
    out.int(0).zxid(lastSeen).int(timeoutMs).zxid(session).buffer(password);
    if (options.hasReadOnlyField ?? true) out.bool(false);
    this.lastZxid = lastSeen;
    return new Promise((resolve) => {
      if (this.isClosed) return resolve(undefined);
      this.#onConnected = resolve;
      this.#write(out.endFrame(start).take());
    });
  }

  /** Sends a request at once. The promise never rejects: see `error` and `CONNECTION_LOSS`. */
  send<T>(request: RawRequest<T>, xid: number = request.xid ?? ++this.#xid): Promise<RawResponse<T>> {
    const out = this.#out;
    const start = out.beginFrame();
    request.write(out.int(xid).int(request.op));
    const bytes = out.endFrame(start).take();
    return new Promise((resolve) => {
      this.#pending.push({ xid, request, resolve });
      if (this.isClosed) this.onClose();
      else this.#write(bytes);
    });
  }

  /** Sends a request and resolves to its value. Rejects if the response has an error. */
  async call<T>(request: RawRequest<T>): Promise<T> {
    const { error, value } = await this.send(request);
    if (error !== 0) throw new Error(`the operation ${request.op} failed with the error ${error}`);
    return value as T;
  }

  /** Takes bytes from the server. Throws `JuteError` if they violate the protocol. */
  onData(bytes: Uint8Array): void {
    const input = this.#input;
    input.push(Buffer.from(bytes));
    for (let next = input.next(Infinity); next !== 'incomplete'; next = input.next(Infinity)) {
      if (next !== 'frame') throw new JuteError('the server sent an invalid frame length');
      if (this.#onConnected === undefined) this.#onFrame(input.frame);
      else this.#onConnectResponse(input.frame, this.#onConnected);
    }
  }

  /** Reports that the connection has closed. */
  onClose(): void {
    this.isClosed = true;
    this.#onConnected?.(undefined);
    for (const { xid, request, resolve } of this.#pending.splice(0)) {
      resolve({ kind: 'response', op: request.op, xid, zxid: ZXID_ZERO, error: CONNECTION_LOSS, value: undefined });
    }
    this.#resolveClosed?.();
  }

  #onConnectResponse(frame: JuteReader, resolve: (response: ConnectResponse) => void): void {
    this.#onConnected = undefined;
    frame.int();
    const [timeoutMs, session, password] = [frame.int(), frame.zxid(), Uint8Array.from(frame.buffer() ?? [])];
    resolve({ timeoutMs, session, password, hasReadOnlyField: frame.left > 0 });
  }

  #onFrame(frame: JuteReader): void {
    const [xid, zxid, error] = [frame.int(), frame.zxid(), frame.int()];
    if (xid === XID.event) {
      const [type, , path] = [frame.int(), frame.int(), frame.text()];
      return this.#record({ kind: 'event', type, path }, frame);
    }
    const index = this.#pending.findIndex((pending) => pending.xid === xid);
    if (index < 0) throw new JuteError(`the server sent a response with the unknown xid ${xid}`);
    const { request, resolve } = this.#pending.splice(index, 1)[0]!;
    const value = (error === 0 ? request.read(frame) : undefined) as never;
    // ZooKeeper sends the zxid -1 with some errors.
    if (zxid.epoch < 2 ** 31 && compareZxids(zxid, this.lastZxid) > 0) this.lastZxid = zxid;
    const response = { kind: 'response', op: request.op, xid, zxid, error, value } as const;
    this.#record(response, frame);
    resolve(response);
  }

  #record(received: Received, frame: JuteReader): void {
    if (frame.left > 0) throw new JuteError(`the server sent ${frame.left} extra bytes at the end of a frame`);
    this.received.push(received);
    this.onReceived?.(received);
  }
}
