import type { Socket } from 'node:net';
import type { ConnectError } from '@connectrpc/connect';
import { AuthService, LockService } from '@zkl/protocol';
import {
  CALL_GREETING,
  CALL_MAGIC,
  decodeCallStart,
  decodeClose,
  decodePing,
  decodeSelect,
  encodeCallEnd,
  encodeGoing,
  encodePing,
  encodeSelect,
  FRAME_CALL,
  FRAME_CLOSE,
  FRAME_MESSAGE,
  FRAME_PING,
  FRAME_PONG,
  FRAME_SELECT,
  FrameCutter,
  type CallRefusal,
  type CallStart,
} from '@zkl/wire';
import { PING_RECEIVING } from '@zkl/wire/internal';
import {
  CHARGES,
  type ChargedSocket,
  type ConnectionCharges,
} from '../../coordination/client-limits/connection-usage.ts';
import type { AccessControl } from '../../security/auth/access-control.ts';
import { NEEDS } from '../../security/auth/required-rights.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { toConnectError } from '../rpc/connect-error.ts';
import { STREAM_BYTES } from '../rpc/call-memory-accounting.ts';
import type { PartialRequest, PartialRequests } from '../rpc/partial-requests.ts';
import { UNGRANTED_BYTES_MAX, tooLarge } from '../rpc/request-decoding-limits.ts';
import { refusalOf, type CallAnswer, type RpcCalls } from '../rpc/rpc-call-dispatch.ts';
import { frameOf } from '../grpc/grpc-body.ts';
import type { ResolvedPortLimits } from '../../options/port-limits.ts';
import { ControlWindow, ResetBucket } from '../port/http2-flood-limits.ts';
import { rejected, type Failure } from '../../base/errors/request-failure.ts';
import { DRAINING, refusalIn, UNIMPLEMENTED } from './call-errors.ts';
import { onClientDisconnect } from './client-disconnect.ts';
import { BUFFERED_BYTES_MAX, HIGH_WATER_BYTES, DirectStream, type StreamCarrier } from './direct-stream.ts';
import { UnaryCall, type RunningCall } from './unary-call.ts';

const AUTHENTICATE = `/${AuthService.typeName}/Authenticate`;
const ACQUIRE = `/${LockService.typeName}/Acquire`;

/** Dependencies shared by all direct connections of a port. */
export interface DirectOptions {
  readonly services: RpcCalls;
  /** Size limit of one incoming message, in bytes. */
  readonly readMaxBytes: number;
  readonly partialRequests: PartialRequests;
  readonly accessControl: AccessControl;
}

/**
 * The server side of one direct connection: decodes frames and dispatches them to the client's
 * calls. All calls share the socket and have no flow control of their own, so reading stops while
 * any stream is paused or the socket's send buffer is too full.
 */
export class DirectConnection implements StreamCarrier {
  readonly #socket: Socket;
  readonly #options: DirectOptions;
  readonly #limits: ResolvedPortLimits;
  readonly #permit: Permit | undefined;
  readonly #holding: ConnectionCharges;
  readonly #stopListening: (() => void) | undefined;
  readonly #cutter: FrameCutter;
  readonly #calls = new Map<number, RunningCall>();
  /** The calls that wait for a lock. They are limited separately, to leave space for a `Renew`. */
  readonly #acquires = new Set<number>();
  /**
   * Flood limiters for pings and for cancelled calls. Created lazily: most connections need
   * neither.
   */
  #control: ControlWindow | undefined;
  #resets: ResetBucket | undefined;
  /**
   * The call id that incoming message frames belong to, and the one selected for outgoing frames.
   */
  #incoming = 0;
  #outgoing = 0;
  /** Ids of the streams that currently accept no more messages. */
  readonly #paused = new Set<number>();
  #isClogged = false;
  #isReading = false;
  #hasReceivedSincePing = false;
  #isDraining = false;
  /**
   * Set once the server closes the connection, so that later socket events are not mistaken for the
   * client having gone.
   */
  #isEnding = false;
  #isClientGone = false;
  #isOver = false;
  #partialRequest: PartialRequest | undefined;
  /** Monotonic time at which the connection was opened or its last running call finished. */
  idleSinceMs = performance.now();

  /** `socket` is paused, and `head` holds the bytes already read from it, including the magic. */
  constructor(socket: Socket & ChargedSocket, head: Buffer, options: DirectOptions, limits: ResolvedPortLimits) {
    this.#socket = socket;
    this.#options = options;
    this.#limits = limits;
    this.#holding = socket[CHARGES]!;
    this.#holding.close = () => this.destroy();
    this.#cutter = new FrameCutter(options.readMaxBytes);
    this.#permit = options.accessControl.ofConnection(socket);
    this.#stopListening = this.#permit?.onChange(() => {
      // Deferred, so that the connection's streams first report why the credentials were revoked.
      if (this.#permit?.isRevoked === true) queueMicrotask(() => this.goAway());
    });
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('drain', () => this.#onDrain());
    // A half-closed connection is useless, so close it even if the socket has `allowHalfOpen` set.
    socket.on('end', () => socket.destroy());
    onClientDisconnect(socket, () => (this.#isClientGone = !this.#isEnding));
    socket.on('close', () => this.#onClose());
    socket.write(CALL_GREETING);
    if (head.byteLength > CALL_MAGIC.byteLength) this.#cutter.push(head.subarray(CALL_MAGIC.byteLength));
    this.#read();
  }

  /** Number of calls in progress. */
  get calls(): number {
    return this.#calls.size;
  }

  /** Like HTTP/2's GOAWAY: rejects new calls, and closes once the running ones have finished. */
  goAway(): void {
    if (this.#isDraining || this.#isOver) return;
    this.#isDraining = true;
    this.#socket.write(encodeGoing());
    this.#endIfDone();
  }

  /**
   * True if the server has paused reading or holds an incomplete frame. Anything else that the
   * client sends, including a ping, has to wait behind that input.
   */
  get isBehind(): boolean {
    return this.#mustHold() || this.#cutter.held > 0;
  }

  /** Sends a ping, which shows the client that the server is alive. */
  ping(): void {
    const isReceiving = this.#hasReceivedSincePing && this.#partialRequest !== undefined;
    this.#hasReceivedSincePing = false;
    if (!this.#isOver) this.#socket.write(encodePing(FRAME_PING, isReceiving ? PING_RECEIVING : 0));
  }

  get isWritable(): boolean {
    return !this.#isOver && !this.#holds(BUFFERED_BYTES_MAX);
  }

  pause(id: number): void {
    this.#paused.add(id);
  }

  resume(id: number): void {
    if (this.#paused.delete(id)) this.#read();
  }

  /** Finishes a call, with an error or successfully. */
  end(id: number, error: ConnectError | undefined): void {
    const call = this.#calls.get(id);
    if (call === undefined) return;
    this.#end(id, error === undefined ? undefined : refusalIn(refusalOf(error)));
    call.onGone();
  }

  /**
   * Sends an encoded message frame of a call, preceded by a select frame if the previous message
   * belonged to another call.
   */
  send(id: number, frame: Uint8Array): void {
    if (this.#isOver || !this.#calls.has(id)) return;
    if (this.#outgoing === id) return this.#write(frame);
    this.#outgoing = id;
    this.#socket.cork();
    this.#socket.write(encodeSelect(id));
    this.#write(frame);
    this.#socket.uncork();
  }

  /** Closes the connection immediately, without waiting for running calls. */
  destroy(): void {
    this.#isEnding = true;
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    if (this.#isOver) return;
    this.#hasReceivedSincePing = true;
    this.#cutter.push(chunk);
    this.#read();
  }

  /** Dispatches buffered frames until none is complete or backpressure stops reading. */
  #read(): void {
    // A stream may call `resume` from its own message handler. The outer loop then continues
    // reading.
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      while (!this.#isOver && !this.#mustHold() && this.#cutter.next()) {
        // Each frame has its own timeout. On a busy link, the next one has always begun to arrive.
        this.#endPartialRequest();
        if (!this.#onFrame(this.#cutter.kind, this.#cutter.payload)) return this.destroy();
      }
    } finally {
      this.#isReading = false;
    }
    if (this.#isOver) return undefined;
    if (this.#cutter.isTooLarge) return this.#failAll(tooLarge(this.#options.readMaxBytes));
    if (this.#mustHold()) this.#socket.pause();
    else this.#socket.resume();
    return this.#await();
  }

  #mustHold(): boolean {
    return this.#isClogged || this.#paused.size > 0;
  }

  /**
   * Charges an incomplete frame to the memory limit and the timeout for partial requests. Both are
   * suspended while the server has paused reading, since that delay is not the client's fault.
   * Only a caller with a grant may make the server buffer a large frame.
   */
  #await(): void {
    const { held } = this.#cutter;
    if (held === 0 || this.#mustHold()) return this.#endPartialRequest();
    const isGuarded = held > UNGRANTED_BYTES_MAX && this.#permit?.isEnforced === true;
    const failure = isGuarded ? this.#permit?.check(NEEDS.largeMessage) : undefined;
    if (failure !== undefined) return this.#failAll(toConnectError(failure, 0));
    this.#partialRequest ??= this.#options.partialRequests.begin((why) =>
      this.#failAll(toConnectError(rejected(why), 0)),
    );
    this.#partialRequest.hold(held);
  }

  #endPartialRequest(): void {
    this.#partialRequest?.end();
    this.#partialRequest = undefined;
  }

  /** Handles a frame. Returns false on a protocol violation or a flood, to close the connection. */
  #onFrame(kind: number, payload: Uint8Array): boolean {
    switch (kind) {
      case FRAME_MESSAGE:
        // Messages for a finished call are dropped: the client may have sent them before it saw the
        // end.
        this.#calls.get(this.#incoming)?.onMessage(payload);
        return this.#incoming !== 0;
      case FRAME_CALL:
        return this.#onCall(decodeCallStart(payload));
      case FRAME_SELECT:
        this.#incoming = decodeSelect(payload) ?? 0;
        return this.#incoming !== 0;
      case FRAME_CLOSE:
        return this.#onCloseFrame(decodeClose(payload));
      case FRAME_PING:
        return this.#onPing(decodePing(payload));
      case FRAME_PONG:
        return decodePing(payload) !== undefined && this.#admitControl();
      default:
        return false;
    }
  }

  #admitControl(): boolean {
    return (
      (this.#control ??= new ControlWindow(this.#limits.http2ControlFramesMax)).admit() ||
      this.#onFlood('too many control frames')
    );
  }

  #onFlood(reason: string): false {
    this.#holding.owner.reportFlood(reason);
    return false;
  }

  #onPing(number: number | undefined): boolean {
    if (number === undefined || !this.#admitControl()) return false;
    this.#write(encodePing(FRAME_PONG, number));
    return true;
  }

  #onCall(start: CallStart | undefined): boolean {
    if (start === undefined || this.#calls.has(start.id)) return false;
    const { id } = start;
    this.#incoming = id;
    const unidentified = this.#holding.identify(this.#permit);
    const running = start.path === ACQUIRE ? this.#acquires.size : this.#calls.size - this.#acquires.size;
    const isFull = running >= this.#limits.http2StreamsMax;
    const failure = unidentified ?? (this.#isDraining ? DRAINING : isFull ? rejected('THROTTLED') : this.#serve(start));
    if (failure !== undefined) this.#end(id, refusalIn(refusalOf(toConnectError(failure, 0))));
    if (unidentified !== undefined) this.goAway();
    return true;
  }

  #serve({ id, path, timeoutMs }: CallStart): Failure | undefined {
    const { services } = this.#options;
    const { remoteAddress } = this.#socket;
    if (services.isStream(path)) {
      const failure = this.#holding.take(STREAM_BYTES, this.#permit);
      if (failure !== undefined) return failure;
      const stream = new DirectStream(this, id, remoteAddress);
      this.#calls.set(id, stream);
      // Streaming methods ignore `timeoutMs`: they stay open for as long as the client wants.
      return void services.stream(path, stream, this.#permit);
    }
    const onAnswer = (answer: CallAnswer): void => this.#onAnswer(id, answer);
    const begin = (message: Uint8Array): (() => void) => {
      // Stop reading until the token is verified, so that the calls behind it run with the new
      // identity.
      if (path === AUTHENTICATE) this.pause(id);
      return services.call(path, message, timeoutMs, onAnswer, this.#permit, remoteAddress);
    };
    if (path === ACQUIRE) this.#acquires.add(id);
    return void this.#calls.set(id, new UnaryCall(begin, onAnswer));
  }

  #onCloseFrame(close: { readonly id: number; readonly gaveUp: boolean } | undefined): boolean {
    if (close === undefined) return false;
    const call = this.#calls.get(close.id);
    if (call === undefined) return this.#admitControl();
    if (!close.gaveUp) {
      call.onHalfClose();
      return true;
    }
    this.#forget(close.id);
    call.onGone();
    return (this.#resets ??= new ResetBucket(this.#limits)).admit() || this.#onFlood('too many cancelled calls');
  }

  #onAnswer(id: number, answer: CallAnswer): void {
    if (!this.#calls.has(id)) return;
    if (answer.kind === 'answer') {
      this.send(id, frameOf(answer.message));
      this.#end(id, undefined);
    } else if (answer.kind === 'unimplemented') this.#end(id, UNIMPLEMENTED);
    else this.#end(id, refusalIn(answer));
  }

  /** Forgets a call and sends its final status to the client. */
  #end(id: number, refusal: CallRefusal | undefined): void {
    this.#forget(id);
    this.#write(encodeCallEnd({ id, refusal }));
    this.#endIfDone();
  }

  #forget(id: number): void {
    if (this.#calls.get(id) instanceof DirectStream) this.#holding.add('memoryBytes', -STREAM_BYTES);
    this.#calls.delete(id);
    this.#acquires.delete(id);
    if (this.#calls.size === 0) this.idleSinceMs = performance.now();
    if (this.#paused.delete(id)) this.#read();
  }

  #endIfDone(): void {
    if (!this.#isDraining || this.#calls.size > 0 || this.#isOver) return;
    this.#isEnding = true;
    this.#socket.end();
    // Keep reading, and discard the input, so that the client's close is noticed.
    this.#socket.resume();
  }

  #write(bytes: Uint8Array): void {
    if (this.#isOver || this.#socket.writableEnded) return;
    this.#holding.write(this.#socket, bytes);
    if (this.#holds(HIGH_WATER_BYTES)) this.#isClogged = true;
  }

  /**
   * True if at least `bytes` are unsent and the socket will emit `drain`. A socket emits no `drain`
   * while it stays below its own high-water mark, so waiting for one would hang.
   */
  #holds(bytes: number): boolean {
    return this.#socket.writableLength >= bytes && this.#socket.writableNeedDrain;
  }

  #onDrain(): void {
    const wasClogged = this.#isClogged;
    this.#isClogged = false;
    for (const call of [...this.#calls.values()]) if (call instanceof DirectStream) call.onWritable();
    if (wasClogged) this.#read();
  }

  /**
   * Closes a connection whose next frame cannot be read, after reporting the error to the call that
   * the frame belongs to.
   */
  #failAll(error: ConnectError): void {
    this.end(this.#incoming, error);
    this.#isEnding = true;
    this.#socket.destroySoon();
  }

  #onClose(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#stopListening?.();
    this.#partialRequest?.end();
    const calls = [...this.#calls.values()];
    this.#calls.clear();
    for (const call of calls) call.onGone(this.#isClientGone);
  }
}
