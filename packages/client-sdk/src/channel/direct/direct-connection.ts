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
import { decodeAnswer, ENDED, garbled, lost } from '../call-results.js';
import type { Failed } from '../channel.js';
import { Call } from '../node/call.js';
import type { Connection, ConnectionEvents } from '../node/connection.js';
import { ResetPacer } from '../node/reset-pacer.js';

/** Smaller messages are copied, to go with their head in one piece. */
const COPY_BYTES_MAX = 65_536;
const NO_BYTES = new Uint8Array(0);

/** Calls of a client as frames on one connection: see docs/direct-connections.md. */
export class DirectConnection implements Connection {
  readonly #socket: Duplex;
  readonly #events: ConnectionEvents;
  readonly #cutter: FrameCutter;
  readonly #calls = new Map<number, Call>();
  readonly #pacer = new ResetPacer();
  /** What has come of it. */
  #greeting: Uint8Array = new Uint8Array(0);
  #isReady = false;
  #isConnected = false;
  #isOver = false;
  #cause: unknown;
  /** The token that the server was shown last, unless it refused it. */
  #token: string | undefined;
  #ids = 0;
  #outgoing = 0;
  #incoming = 0;

  /** @param socket - Need not stand yet. */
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

  /** Says what it speaks. Nothing is told before. */
  open(): void {
    this.#write(CALL_MAGIC);
    if ((this.#socket as { connecting?: boolean }).connecting !== true) this.#onConnect();
  }

  start(call: Call): void {
    if (call.token !== undefined && call.token !== this.#token) this.#authenticate(call.token);
    const id = this.#nextId();
    this.#calls.set(id, call);
    this.#outgoing = id;
    this.#write(encodeCallStart({ id, timeoutMs: call.timeoutMs, path: call.path }));
    call.begin({ write: (message) => this.#send(id, message), giveUp: () => this.#giveUp(id) });
  }

  /** Nobody waits for the answer: the server reads on once it has checked the token. */
  #authenticate(token: string): void {
    this.#token = token;
    const { authenticate } = AuthService.method;
    const call = new Call(authenticate, {
      onMessage: () => undefined,
      onDrain: () => undefined,
      onEnd: (end) => {
        // The next call shows it again: the policy may know it by then.
        if (end.kind === 'refused' && end.detail !== undefined) this.#token = undefined;
      },
    });
    call.send(toBinary(authenticate.input, create(authenticate.input, { token })));
    this.start(call);
  }

  /** Sends a message of a call, which must not be changed after. Returns how many bytes wait. */
  #send(id: number, message: Uint8Array): number {
    const select = this.#outgoing === id ? NO_BYTES : encodeSelect(id);
    this.#outgoing = id;
    const isCopied = message.byteLength <= COPY_BYTES_MAX;
    const headBytes = select.byteLength + FRAME_HEAD_BYTES;
    // In one piece: each write is a call of the system, and wakes the server.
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

  /** Bytes that have not left, if the socket will tell when they have; else 0. */
  get #waiting(): number {
    return this.#socket.writableNeedDrain ? this.#socket.writableLength : 0;
  }

  /** Nobody waits for this call any more. */
  #giveUp(id: number): void {
    if (!this.#calls.delete(id) || this.#isOver) return;
    this.#pacer.reset(() => this.#write(encodeClose(id, true)));
  }

  ping(): void {
    this.#write(encodePing(FRAME_PING, 1));
  }

  /** Whether the connection keeps the process alive. */
  keepAlive(on: boolean): void {
    const socket = this.#socket as { ref?: () => void; unref?: () => void };
    if (on) socket.ref?.();
    else socket.unref?.();
  }

  /** Ends the connection: calls under way are lost. */
  destroy(cause?: Error): void {
    this.#cause ??= cause;
    this.#giveUpAll();
    this.#socket.destroy();
  }

  #onConnect(): void {
    if (this.#isConnected) return;
    this.#isConnected = true;
    this.#events.onConnected();
  }

  /**
   * The server is not to take the end of the connection for the end of this process: sessions may
   * end with that.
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
    // Whatever it is: an answer may take long to arrive, and one that was asked for stands behind it.
    this.#events.onAlive();
    const rest = this.#isReady ? chunk : this.#greet(chunk);
    if (rest === undefined) return;
    this.#cutter.push(rest);
    while (!this.#isOver && this.#cutter.next()) {
      if (!this.#onFrame(this.#cutter.kind, this.#cutter.payload)) return this.#garbled('A frame cannot be decoded');
    }
    if (this.#cutter.isTooLarge) this.#garbled('The message exceeds the size limit');
  }

  /** The first bytes: what is left of them when they are a server's greeting. */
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
    this.#events.onReady();
    return bytes.subarray(length);
  }

  #onFrame(kind: number, payload: Uint8Array): boolean {
    switch (kind) {
      case FRAME_MESSAGE:
        // Of a call that was given up meanwhile: the server did not know.
        this.#calls.get(this.#incoming)?.onMessage(payload);
        return this.#incoming !== 0;
      case FRAME_SELECT:
        this.#incoming = decodeSelect(payload) ?? 0;
        return this.#incoming !== 0;
      case FRAME_END:
        return this.#onEndFrame(payload);
      case FRAME_PING: {
        const number = decodePing(payload);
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
    // A connection that stood, and came to its end before a greeting: whoever is there does not know what this is.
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

/** What a refusal means to the caller. Without a detail it was not zkl's own code that said it. */
function readRefusal({ code, message, detail }: CallRefusal): Failed {
  if (detail.byteLength === 0) {
    if (code === 'unavailable') return lost('The server is starting or shutting down');
    return { kind: 'refused', code, message, detail: undefined };
  }
  const decoded = decodeAnswer(ErrorDetailSchema, detail);
  return decoded.kind === 'answer' ? { kind: 'refused', code, message, detail: decoded.message } : decoded;
}
