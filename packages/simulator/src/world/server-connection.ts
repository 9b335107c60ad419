import type { ConnectError } from '@connectrpc/connect';
import { refusalOf, type CallAnswer, type RpcCalls, type RpcStream, type RpcStreamEvents } from '@zkl/server/testing';
import type { VirtualProcess } from '@zkl/testing/virtual-time';
import { sizeOf, type ClientMessage, type ServerMessage } from './call-messages.ts';
import type { Party, Wire } from './network.ts';

/** The parts of a simulated server that a client's connection to it uses. */
export interface CallServer {
  /** The handlers of the server's RPCs. Undefined while the server starts. */
  readonly rpcCalls: RpcCalls | undefined;
  /** The number of unread bytes at which a stream to a client stops being writable. */
  readonly bufferedBytesMax: number;
}

/** The size of a gRPC message's prefix: one byte of flags, and four for the length. */
const PREFIX_BYTES = 5;
const UPLOAD_PING_MS = 250;

/**
 * The server's end of a client connection. It passes calls and streams to the server's RPC
 * endpoint, as HTTP/2 would.
 */
export class ServerConnection {
  readonly #wire: Wire;
  readonly #party: Party;
  readonly #server: CallServer;
  readonly #arrive: (message: ServerMessage) => void;
  readonly #calls = new Map<number, () => void>();
  readonly #streams = new Map<number, EndpointStream>();
  #pingedAtMs = -Infinity;

  /** `arrive` is called in the client's process for each message that reaches it. */
  constructor(
    process: VirtualProcess,
    wire: Wire,
    party: Party,
    server: CallServer,
    arrive: (message: ServerMessage) => void,
  ) {
    this.#wire = wire;
    this.#party = party;
    this.#server = server;
    this.#arrive = arrive;
    wire.join(party, { process, onLost: () => this.#onLost() });
  }

  begin(): void {
    this.#send({ kind: 'settings' });
  }

  /** Pings a client whose message is still arriving, as the server's port does. */
  onPart(): void {
    if (performance.now() - this.#pingedAtMs < UPLOAD_PING_MS) return;
    this.#pingedAtMs = performance.now();
    this.#send({ kind: 'transfer' });
  }

  onMessage(message: ClientMessage): void {
    switch (message.kind) {
      case 'ping':
        return this.#send({ kind: 'pong' });
      case 'call':
        return this.#call(message);
      case 'open':
        return this.#open(message.id, message.path);
      case 'message':
        return this.#streams.get(message.id)?.onMessage(message.bytes);
      case 'taken':
        return this.#streams.get(message.id)?.onTaken();
      case 'cancel':
        this.#calls.get(message.id)?.();
        this.#calls.delete(message.id);
        this.#streams.get(message.id)?.onGone();
        this.#streams.delete(message.id);
    }
  }

  #send(message: ServerMessage): void {
    const bytes = sizeOf(message);
    this.#wire.send(this.#party, (_start, end) => this.#arrive(end < bytes ? { kind: 'transfer' } : message), bytes);
  }

  #call({ id, path, bytes, timeoutMs }: Extract<ClientMessage, { kind: 'call' }>): void {
    const { rpcCalls } = this.#server;
    if (rpcCalls === undefined) return this.#send({ kind: 'failure', id, result: STARTING });
    const cancel = rpcCalls.call(path, bytes, timeoutMs, (answer) => {
      this.#calls.delete(id);
      this.#send(toMessage(id, answer));
    });
    this.#calls.set(id, cancel);
  }

  #open(id: number, path: string): void {
    const { rpcCalls, bufferedBytesMax } = this.#server;
    if (rpcCalls === undefined) return this.#send({ kind: 'end', id, end: STARTING });
    const stream = new EndpointStream(bufferedBytesMax, {
      send: (bytes) => this.#send({ kind: 'message', id, bytes }),
      taken: () => this.#send({ kind: 'taken', id }),
      end: (error) => {
        this.#streams.delete(id);
        const end =
          error === undefined
            ? ({ kind: 'lost', sent: true, reason: 'The server ended the stream', cause: undefined } as const)
            : refusalOf(error);
        this.#send({ kind: 'end', id, end });
      },
    });
    this.#streams.set(id, stream);
    if (!rpcCalls.stream(path, stream)) this.#send({ kind: 'end', id, end: { kind: 'unimplemented' } });
  }

  #onLost(): void {
    for (const cancel of this.#calls.values()) cancel();
    for (const stream of this.#streams.values()) stream.onGone();
    this.#calls.clear();
    this.#streams.clear();
  }
}

/** The result of a call to a server that is still recovering its data: HTTP status 503. */
const STARTING = {
  kind: 'lost',
  sent: true,
  reason: 'The server answered with HTTP status 503',
  cause: undefined,
} as const;

function toMessage(id: number, answer: CallAnswer): ServerMessage {
  if (answer.kind === 'answer') return { kind: 'answer', id, bytes: answer.message };
  if (answer.kind === 'refused') return { kind: 'failure', id, result: answer };
  return { kind: 'failure', id, result: { kind: 'refused', code: 'unimplemented', message: '', detail: undefined } };
}

/** The operations that a stream performs on its connection. */
interface EndpointStreamHooks {
  readonly send: (bytes: Uint8Array) => void;
  readonly taken: () => void;
  readonly end: (error: ConnectError | undefined) => void;
}

/** The server's end of an RPC stream over the simulated network. */
class EndpointStream implements RpcStream {
  /** In the simulation, no session ends because its connection does. */
  readonly detectsClientGone = false;
  readonly #bufferedBytesMax: number;
  readonly #hooks: EndpointStreamHooks;
  #events: RpcStreamEvents | undefined;
  readonly #waiting: Uint8Array[] = [];
  #isPaused = false;
  /** The sizes of the messages that the client has yet to read, before hooks shorten them. */
  readonly #sizes: number[] = [];
  #buffered = 0;
  #wasFull = false;
  #isOver = false;

  constructor(bufferedBytesMax: number, hooks: EndpointStreamHooks) {
    this.#bufferedBytesMax = bufferedBytesMax;
    this.#hooks = hooks;
  }

  get writable(): boolean {
    const isWritable = !this.#isOver && this.#buffered < this.#bufferedBytesMax;
    if (!isWritable) this.#wasFull = true;
    return isWritable;
  }

  open(events: RpcStreamEvents): void {
    this.#events = events;
  }

  send(frame: Uint8Array): void {
    if (this.#isOver) return;
    // Copy the frame, because the server may share it between streams.
    const bytes = frame.slice(PREFIX_BYTES);
    this.#sizes.push(bytes.byteLength);
    this.#buffered += bytes.byteLength;
    this.#hooks.send(bytes);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    while (!this.#isPaused && this.#waiting.length > 0) this.#take(this.#waiting.shift()!);
  }

  end(error?: ConnectError): void {
    if (this.#isOver) return;
    this.#hooks.end(error);
    this.onGone();
  }

  onMessage(bytes: Uint8Array): void {
    if (this.#isPaused) this.#waiting.push(bytes);
    else this.#take(bytes);
  }

  onTaken(): void {
    this.#buffered -= this.#sizes.shift()!;
    if (!this.#wasFull || this.#isOver || this.#buffered > 0) return;
    this.#wasFull = false;
    this.#events?.onWritable();
  }

  onGone(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    const events = this.#events;
    queueMicrotask(() => events?.onClose(false));
  }

  #take(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#hooks.taken();
    this.#events?.onMessage(bytes);
  }
}
