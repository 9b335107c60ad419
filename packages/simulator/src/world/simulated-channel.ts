import {
  fromBinary,
  toBinary,
  type DescMessage,
  type DescMethodBiDiStreaming,
  type MessageShape,
} from '@bufbuild/protobuf';
import type {
  CancelCall,
  Channel,
  ChannelStream,
  StreamEnd,
  StreamListener,
  UnaryMethod,
  UnaryResult,
} from '@zkl/client-sdk/internal/channels';
import type { VirtualProcess } from '@zkl/testing/virtual-time';
import { sizeOf, type ClientMessage, type ServerMessage } from './call-messages.ts';
import { ServerConnection, type CallServer } from './server-connection.ts';
import type { Party, Wire, WorldNetwork } from './network.ts';

/** The same connect timeout as in the SDK's real channel. */
const CONNECT_TIMEOUT_MS = 5_000;

/** The parts of the simulation that a client's channel uses. */
export interface ChannelContext {
  readonly process: VirtualProcess;
  readonly network: WorldNetwork;
  readonly party: Party;
  /** The number of unread bytes on a stream at which its writer must wait. */
  readonly bufferedBytesMax: number;
  /** Returns the server that listens at this address of the simulated network, if any. */
  readonly serverAt: (party: Party) => CallServer | undefined;
  /** Called for every message. Planted bugs use these hooks to change messages. */
  readonly onMessage: (server: Party, message: ServerMessage) => ServerMessage;
  readonly onSend: (server: Party, message: ClientMessage) => ClientMessage;
}

type UnaryCall = (
  result: Exclude<UnaryResult<never>, { kind: 'answer' }> | { kind: 'answer'; bytes: Uint8Array },
) => void;

/** A client's connection. Requests are held back until the server's first message arrives. */
interface Connection {
  readonly wire: Wire;
  /** The server's end of this connection, once the server has accepted it. */
  there: ServerConnection | undefined;
  isReady: boolean;
  early: ClientMessage[];
}

/**
 * An SDK channel over the simulated network. It delivers messages in order, and fails like an
 * HTTP/2 connection.
 */
export class SimulatedChannel implements Channel {
  readonly #context: ChannelContext;
  readonly #server: Party;
  #connection: Connection | undefined;
  readonly #calls = new Map<number, UnaryCall>();
  readonly #streams = new Map<number, SimulatedStream>();
  #ids = 0;
  #isClosed = false;
  #isProbed = false;
  /** Numbers the pings, so that the timeout of an answered one does not apply to a later one. */
  #probes = 0;
  aliveAtMs = 0;
  transferAtMs = 0;

  constructor(context: ChannelContext, server: Party) {
    this.#context = context;
    this.#server = server;
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageShape<I>,
    timeoutMs: number | undefined,
    onResult: (result: UnaryResult<MessageShape<O>>) => void,
  ): CancelCall {
    const id = ++this.#ids;
    const path = `/${method.parent.typeName}/${method.name}`;
    this.#calls.set(id, (result) => {
      this.#calls.delete(id);
      if (result.kind !== 'answer') return onResult(result);
      return onResult({ kind: 'answer', message: fromBinary(method.output, result.bytes) });
    });
    this.#send({ kind: 'call', id, path, bytes: toBinary(method.input, request), timeoutMs });
    return () => {
      if (!this.#calls.delete(id)) return false;
      return this.#cancel(id);
    };
  }

  openStream(method: DescMethodBiDiStreaming, listener: StreamListener): ChannelStream {
    const id = ++this.#ids;
    const stream = new SimulatedStream(listener, this.#context.bufferedBytesMax, {
      send: (bytes) => this.#send({ kind: 'message', id, bytes }),
      defer: (callback) => this.#context.process.nextTurn(callback),
      close: () => {
        if (this.#streams.delete(id)) this.#cancel(id);
      },
      taken: () => this.#send({ kind: 'taken', id }),
    });
    this.#streams.set(id, stream);
    this.#send({ kind: 'open', id, path: `/${method.parent.typeName}/${method.name}` });
    return stream;
  }

  probe(timeoutMs: number): void {
    const connection = this.#connection;
    if (connection?.isReady !== true || this.#isProbed) return;
    this.#isProbed = true;
    const probe = ++this.#probes;
    this.#post(connection, { kind: 'ping' });
    const { process } = this.#context;
    process.afterMs(timeoutMs, () =>
      // If this process was paused, the pong may already be waiting, so handle input first.
      process.nextTurn(() => {
        const isUnanswered = this.#isProbed && this.#probes === probe;
        if (isUnanswered && this.#connection === connection) this.#drop('The server does not answer pings');
      }),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#drop('The client was closed');
  }

  #send(message: ClientMessage): void {
    if (this.#isClosed) {
      const { id } = message as { id: number };
      queueMicrotask(() => this.#lose([id], false, 'The client was closed'));
      return;
    }
    const connection = (this.#connection ??= this.#connect());
    if (connection.isReady) this.#post(connection, message);
    else connection.early.push(message);
  }

  #post(connection: Connection, message: ClientMessage): void {
    const sent = this.#context.onSend(this.#server, message);
    const bytes = sizeOf(sent);
    const arrive = (_start: number, end: number): void =>
      end < bytes ? connection.there?.onPart() : connection.there?.onMessage(sent);
    connection.wire.send(this.#context.party, arrive, bytes);
  }

  /** Cancels a call or a stream. Returns true if the request may have reached the server. */
  #cancel(id: number): boolean {
    const connection = this.#connection;
    if (connection === undefined) return false;
    if (connection.isReady) {
      this.#post(connection, { kind: 'cancel', id });
      return true;
    }
    connection.early = connection.early.filter((message) => !('id' in message) || message.id !== id);
    return false;
  }

  #connect(): Connection {
    const { network, party, process } = this.#context;
    const wire = network.open(party, this.#server);
    const connection: Connection = { wire, there: undefined, isReady: false, early: [] };
    wire.join(party, {
      process,
      onLost: () => {
        if (this.#connection === connection) this.#drop('The connection was lost');
      },
    });
    wire.dial(
      (listener) => {
        const server = this.#context.serverAt(this.#server);
        if (server === undefined) return;
        const there = new ServerConnection(listener.process, wire, this.#server, server, (message) => {
          if (this.#connection === connection) this.#onMessage(connection, message);
        });
        connection.there = there;
        there.begin();
      },
      () => {
        if (this.#connection === connection) this.#drop('No connection could be made');
      },
    );
    process.afterMs(CONNECT_TIMEOUT_MS, () => {
      if (this.#connection === connection && !connection.isReady) this.#drop('No connection in time');
    });
    return connection;
  }

  #onMessage(connection: Connection, arrived: ServerMessage): void {
    const message = this.#context.onMessage(this.#server, arrived);
    switch (message.kind) {
      case 'settings': {
        connection.isReady = true;
        const { early } = connection;
        connection.early = [];
        for (const waiting of early) this.#post(connection, waiting);
        return;
      }
      case 'transfer':
        this.#isProbed = false;
        this.aliveAtMs = this.transferAtMs = performance.now();
        return;
      case 'pong':
        this.#isProbed = false;
        this.aliveAtMs = performance.now();
        return;
      case 'answer':
        return this.#calls.get(message.id)?.({ kind: 'answer', bytes: message.bytes });
      case 'failure':
        return this.#calls.get(message.id)?.(message.result);
      case 'message':
        return this.#streams.get(message.id)?.onMessage(message.bytes);
      case 'taken':
        return this.#streams.get(message.id)?.onTaken();
      case 'end': {
        const stream = this.#streams.get(message.id);
        this.#streams.delete(message.id);
        return stream?.onEnd(message.end);
      }
    }
  }

  /** Closes the connection, and fails all calls and streams on it. */
  #drop(reason: string): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#connection = undefined;
    this.#isProbed = false;
    connection.wire.close(this.#context.party);
    this.#lose([...this.#calls.keys(), ...this.#streams.keys()], connection.isReady, reason);
  }

  #lose(ids: readonly number[], sent: boolean, reason: string): void {
    const lost = { kind: 'lost', sent, reason, cause: undefined } as const;
    for (const id of ids) {
      const call = this.#calls.get(id);
      const stream = this.#streams.get(id);
      this.#calls.delete(id);
      this.#streams.delete(id);
      call?.(lost);
      stream?.onEnd(lost);
    }
  }
}

/** The operations that a stream performs on its channel. */
interface StreamHooks {
  readonly send: (bytes: Uint8Array) => void;
  readonly defer: (callback: () => void) => void;
  readonly close: () => void;
  readonly taken: () => void;
}

/** A streaming RPC on a client's simulated connection. */
class SimulatedStream implements ChannelStream {
  readonly #listener: StreamListener;
  readonly #bufferedBytesMax: number;
  readonly #hooks: StreamHooks;
  /** The sizes of the messages that the server has yet to read, before hooks shorten them. */
  readonly #sizes: number[] = [];
  #buffered = 0;
  #isFull = false;
  #isOver = false;

  constructor(listener: StreamListener, bufferedBytesMax: number, hooks: StreamHooks) {
    this.#listener = listener;
    this.#bufferedBytesMax = bufferedBytesMax;
    this.#hooks = hooks;
  }

  send(message: Uint8Array): boolean {
    if (this.#isOver) return true;
    this.#sizes.push(message.byteLength);
    this.#buffered += message.byteLength;
    this.#hooks.send(message.slice());
    if (this.#buffered > this.#bufferedBytesMax) this.#isFull = true;
    return !this.#isFull;
  }

  defer(callback: () => void): void {
    this.#hooks.defer(callback);
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#hooks.close();
  }

  onMessage(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.#hooks.taken();
    this.#listener.onMessage(bytes);
  }

  onTaken(): void {
    this.#buffered -= this.#sizes.shift()!;
    if (!this.#isFull || this.#isOver || this.#buffered > 0) return;
    this.#isFull = false;
    this.#listener.onDrain();
  }

  onEnd(end: StreamEnd): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#listener.onEnd(end);
  }
}
