import type { Duplex } from 'node:stream';
import { create, toBinary } from '@bufbuild/protobuf';
import { AuthService, ErrorDetailSchema } from '@zkl/protocol/lean';
import {
  CALL_GREETING,
  CALL_MAGIC,
  decodeCallEnd,
  decodePing,
  decodeSelect,
  encodeCallStart,
  encodeClose,
  encodePing,
  encodeSelect,
  FRAME_END,
  FRAME_GOING,
  FRAME_HEAD_BYTES,
  FRAME_MESSAGE,
  FRAME_PING,
  FRAME_PONG,
  FRAME_SELECT,
  FrameCutter,
  writeFrameHead,
  type CallRefusal,
} from '@zkl/wire';
import { PING_RECEIVING } from '@zkl/wire/internal';
import { decodeResponse, ENDED, garbled, lost } from '../channel/call-results.ts';
import type { Failed } from '../channel/channel.ts';
import { Call } from '../connection/call.ts';
import type { Connection, ConnectionEvents } from '../connection/connection.ts';
import { ResetPacer } from '../connection/reset-pacer.ts';

/** Messages up to this size are copied behind their frame header, so they need one write. */
const COPY_BYTES_MAX = 65_536;
const NO_BYTES = new Uint8Array(0);

/**
 * Multiplexes a client's calls as frames on one connection, which is cheaper than HTTP/2: see
 * "Direct connections" in docs/internals/wire-protocols.md.
 */
export class DirectConnection implements Connection {
  readonly #socket: Duplex;
  readonly #events: ConnectionEvents;
  readonly #cutter: FrameCutter;
  readonly #calls = new Map<number, Call>();
  readonly #pacer = new ResetPacer();
  /** The part of the server's greeting that has arrived so far. */
  #greeting: Uint8Array = new Uint8Array(0);
  /** The call that was sent before the greeting, until the greeting has arrived. */
  #early: { readonly call: Call; readonly id: number; readonly messages: number } | undefined;
  #isReady = false;
  #isConnected = false;
  #isOver = false;
  #cause: unknown;
  /** The bearer token last presented to the server, unless it was refused. */
  #token: string | undefined;
  #ids = 0;
  #outgoing = 0;
  #incoming = 0;

  /** @param socket - May still be connecting. */
  constructor(socket: Duplex, messageBytesMax: number, events: ConnectionEvents) {
    this.#socket = socket;
    this.#events = events;
    this.#cutter = new FrameCutter(messageBytesMax);
    socket.on('connect', () => this.#onConnect());
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => this.#onDrain());
    socket.on('error', (error) => {
      this.#cause = error;
    });
    // Half a connection is of no use.
    socket.on('end', () => socket.destroy());
    socket.on('close', () => this.#onClose());
  }

  /** Sends the protocol's magic bytes. No event is reported before this is called. */
  open(): void {
    this.#write(CALL_MAGIC);
    if ((this.#socket as { connecting?: boolean }).connecting !== true) this.#onConnect();
  }

  start(call: Call): void {
    if (call.token !== undefined && call.token !== this.#token) this.#authenticate(call.token);
    const early = this.#early?.call === call ? this.#early : undefined;
    const id = early?.id ?? this.#sendStart(call);
    this.#calls.set(id, call);
    call.begin({ write: (message) => this.#send(id, message), giveUp: () => this.#giveUp(id) }, early?.messages);
  }

  sendEarly(call: Call): void {
    if (this.#isReady || this.#early !== undefined) return;
    const id = this.#sendStart(call);
    for (const message of call.queued) this.#send(id, message);
    this.#early = { call, id, messages: call.queued.length };
  }

  #sendStart({ timeoutMs, path }: Call): number {
    const id = (this.#outgoing = this.#nextId());
    this.#write(encodeCallStart({ id, timeoutMs, path }));
    return id;
  }

  /**
   * Presents a bearer token. The response is not awaited, because the server reads the next call
   * only after it has checked the token.
   */
  #authenticate(token: string): void {
    this.#token = token;
    const { authenticate } = AuthService.method;
    const call = new Call(authenticate, {
      onMessage: () => undefined,
      onDrain: () => undefined,
      onEnd: (end) => {
        // Present the token again with the next call: the policy may accept it by then.
        if (end.kind === 'refused' && end.detail !== undefined) this.#token = undefined;
      },
    });
    call.send(toBinary(authenticate.input, create(authenticate.input, { token })));
    this.start(call);
  }

  /**
   * Sends a message, which must not be modified afterwards. Returns the number of buffered bytes.
   */
  #send(id: number, message: Uint8Array): number {
    const select = this.#outgoing === id ? NO_BYTES : encodeSelect(id);
    this.#outgoing = id;
    const isCopied = message.byteLength <= COPY_BYTES_MAX;
    const headBytes = select.byteLength + FRAME_HEAD_BYTES;
    // Use a single buffer, because each write is a system call and wakes the server.
    const frame = Buffer.allocUnsafe(headBytes + (isCopied ? message.byteLength : 0));
    frame.set(select);
    writeFrameHead(frame.subarray(select.byteLength), FRAME_MESSAGE, message.byteLength);
    if (isCopied) {
      frame.set(message, headBytes);
      this.#write(frame);
      return this.#waiting;
    }
    this.#socket.cork();
    this.#write(frame);
    this.#write(message);
    const waiting = this.#waiting;
    this.#socket.uncork();
    return waiting;
  }

  /** The number of buffered bytes if the socket will emit 'drain'; otherwise 0. */
  get #waiting(): number {
    return this.#socket.writableNeedDrain ? this.#socket.writableLength : 0;
  }

  /** Cancels a call. */
  #giveUp(id: number): void {
    if (!this.#calls.delete(id) || this.#isOver) return;
    this.#pacer.reset(() => this.#write(encodeClose(id, true)));
  }

  ping(): void {
    this.#write(encodePing(FRAME_PING, 1));
  }

  cork(): void {
    if (this.#socket.writableCorked === 0) this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
  }

  flush(): void {
    this.uncork();
  }

  /** Closes the connection. Calls in flight are lost. */
  destroy(cause?: Error): void {
    this.#cause ??= cause;
    this.#giveUpAll();
    this.uncork();
    this.#socket.destroy();
  }

  #onConnect(): void {
    if (this.#isConnected) return;
    this.#isConnected = true;
    this.#events.onConnected();
  }

  /**
   * Cancels all calls explicitly. Otherwise the server would take the closed connection for the
   * exit of this process, and expire sessions that have `endsWithConnection`.
   */
  #giveUpAll(): void {
    this.#pacer.flush();
    for (const id of this.#calls.keys()) this.#write(encodeClose(id, true));
  }

  #nextId(): number {
    do this.#ids = this.#ids === 0xffff_ffff ? 1 : this.#ids + 1;
    while (this.#calls.has(this.#ids));
    return this.#ids;
  }

  #write(bytes: Uint8Array): void {
    if (!this.#isOver && !this.#socket.destroyed) this.#socket.write(bytes);
  }

  #onData(chunk: Buffer): void {
    if (this.#isOver) return;
    // Any data shows that the server is alive. A pong may be stuck behind a large response.
    this.#events.onAlive();
    const rest = this.#isReady ? chunk : this.#greet(chunk);
    if (rest === undefined) return;
    this.#cutter.push(rest);
    while (!this.#isOver && this.#cutter.next()) {
      if (!this.#onFrame(this.#cutter.kind, this.#cutter.payload)) return this.#garbled('A frame cannot be decoded');
    }
    if (this.#cutter.isTooLarge) this.#garbled('The message exceeds the size limit');
    else if (this.#cutter.held > 0) this.#events.onTransfer();
  }

  /** Consumes the server's greeting. Returns the bytes after it once it is complete and valid. */
  #greet(chunk: Buffer): Uint8Array | undefined {
    const bytes = Buffer.concat([this.#greeting, chunk]);
    const length = Math.min(bytes.byteLength, CALL_GREETING.byteLength);
    if (bytes.compare(CALL_GREETING, 0, length, 0, length) !== 0) {
      this.#close(true);
      return undefined;
    }
    this.#greeting = bytes;
    if (length < CALL_GREETING.byteLength) return undefined;
    this.#isReady = true;
    this.#greeting = new Uint8Array(0);
    if (this.#early?.call.isOver === true) this.#write(encodeClose(this.#early.id, true));
    this.#events.onReady();
    this.#early = undefined;
    return bytes.subarray(length);
  }

  #onFrame(kind: number, payload: Uint8Array): boolean {
    switch (kind) {
      case FRAME_MESSAGE:
        // The call may have been cancelled before the server knew. Its message is then dropped.
        this.#calls.get(this.#incoming)?.onMessage(payload);
        return this.#incoming !== 0;
      case FRAME_SELECT:
        this.#incoming = decodeSelect(payload) ?? 0;
        return this.#incoming !== 0;
      case FRAME_END:
        return this.#onEndFrame(payload);
      case FRAME_PING: {
        const number = decodePing(payload);
        if (number === PING_RECEIVING) this.#events.onTransfer();
        if (number !== undefined) this.#write(encodePing(FRAME_PONG, number));
        return number !== undefined;
      }
      case FRAME_PONG:
        return decodePing(payload) !== undefined;
      case FRAME_GOING:
        this.#events.onGoing();
        return payload.byteLength === 0;
      default:
        return false;
    }
  }

  #onEndFrame(payload: Uint8Array): boolean {
    const end = decodeCallEnd(payload);
    if (end === undefined) return false;
    const call = this.#calls.get(end.id);
    this.#calls.delete(end.id);
    call?.onEnd(end.refusal === undefined ? ENDED : readRefusal(end.refusal));
    return true;
  }

  #garbled(reason: string): void {
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    for (const call of calls) call.onEnd(garbled(reason));
    this.destroy(new Error(reason));
  }

  #onDrain(): void {
    for (const call of [...this.#calls.values()]) call.onDrain();
  }

  #onClose(): void {
    // A peer that accepted the connection but closed it without a greeting does not speak this
    // protocol.
    this.#close(this.#isConnected && !this.#isReady);
  }

  #close(isForeign: boolean): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#pacer.close();
    this.#socket.destroy();
    this.#events.onClosed(isForeign, this.#cause);
    for (const call of [...this.#calls.values()]) call.fail('The connection was lost', this.#cause);
  }
}

/** Decodes a refusal. One without a detail did not come from zkl's own code. */
function readRefusal({ code, message, detail }: CallRefusal): Failed {
  if (detail.byteLength === 0) {
    if (code === 'unavailable') return lost('The server is starting or shutting down');
    return { kind: 'refused', code, message, detail: undefined };
  }
  const decoded = decodeResponse(ErrorDetailSchema, detail);
  return decoded.kind === 'answer' ? { kind: 'refused', code, message, detail: decoded.message } : decoded;
}
