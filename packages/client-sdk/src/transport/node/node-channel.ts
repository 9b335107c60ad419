/**
 * The transport loads the modules of Node.js that not every client needs on first use, with
 * `process.getBuiltinModule`. An `import` would also load the parts that a module itself defers,
 * such as `fs.promises`.
 */
import { toBinary, type DescMessage, type DescMethodBiDiStreaming, type MessageShape } from '@bufbuild/protobuf';
import { Socket } from 'node:net';
import { ownRefusal } from '../errors/call-failure.ts';
import { decodeResponse, ENDED, explained, garbled } from '../channel/call-results.ts';
import type {
  CancelCall,
  Channel,
  ChannelStream,
  ChannelTarget,
  OpenChannel,
  StreamEnd,
  StreamListener,
  UnaryMethod,
  UnaryResult,
} from '../channel/channel.ts';
import { DirectConnection } from '../direct/direct-connection.ts';
import { Http2Connection } from '../http2/http2-connection.ts';
import { Call } from '../connection/call.ts';
import { ClientTls } from './client-tls.ts';
import { closeAtEnd } from './close-socket-on-eof.ts';
import type { Connection, ConnectionEvents } from '../connection/connection.ts';
import { dialTo, hostOf, makeSocket, type Dial } from './dial.ts';
import { dialByName } from './dial-by-name.ts';
import { TlsConnection } from './tls-connection.ts';
import { TlsConfigError } from './tls-config-error.ts';

/** The timeouts for connecting, and then for the server's greeting, in milliseconds. */
const CONNECT_TIMEOUT_MS = 5_000;
const GREETING_TIMEOUT_MS = 1_500;
/** How long to use HTTP/2 before retrying a direct connection, in milliseconds. */
const FOREIGN_FOR_MS = 10_000;

type MakeConnection = (events: ConnectionEvents) => Connection;

/**
 * A {@link Channel} that uses one connection at a time, and opens it on demand.
 *
 * No request with an effect is sent before the server's greeting has arrived. A failure before then
 * (connection refused, wrong protocol, a hanging server) is therefore known to have had none. A
 * connection never keeps the process alive: see `keep-process-alive.ts`.
 */
class NodeChannel implements Channel {
  readonly #token: ChannelTarget['token'];
  readonly #makeConnection: MakeConnection;
  readonly #fallback: NodeChannel | undefined;
  /** All unfinished calls: those that wait for a connection, and those on any connection. */
  readonly #calls = new Set<Call>();
  readonly #probe = new Probe();
  /** The connection for new calls, once it is ready. */
  #connection: Connection | undefined;
  #isReady = false;
  #isClosed = false;
  #foreignUntilMs = 0;
  #foreignInARow = 0;
  #transferAtMs = 0;

  /** @param fallback - Takes over the calls if the peer does not speak this channel's protocol. */
  constructor(target: ChannelTarget, makeConnection: MakeConnection, fallback?: NodeChannel) {
    this.#token = target.token;
    this.#makeConnection = makeConnection;
    this.#fallback = fallback;
  }

  unary<I extends DescMessage, O extends DescMessage>(
    method: UnaryMethod<I, O>,
    request: MessageShape<I>,
    timeoutMs: number | undefined,
    onResult: (result: UnaryResult<MessageShape<O>>) => void,
  ): CancelCall {
    let reply: Uint8Array | undefined;
    const onEnd = (end: StreamEnd): void => {
      if (end !== ENDED) onResult(end.kind === 'unimplemented' ? explained(end) : end);
      else onResult(reply === undefined ? garbled('The reply has no message') : decodeResponse(method.output, reply));
    };
    const call = new Call(
      method,
      { onMessage: (bytes) => (reply = bytes), onDrain: () => undefined, onEnd },
      timeoutMs,
    );
    call.send(toBinary(method.input, request));
    call.end();
    this.#startWithToken(call);
    return () => call.close();
  }

  openStream(method: DescMethodBiDiStreaming, listener: StreamListener): ChannelStream {
    const call = new Call(method, listener);
    this.#startWithToken(call);
    // A call that waits for its token is not listed yet, nor is one that the fallback has taken.
    if (this.#calls.has(call)) call.sendEarly = () => this.#connection?.sendEarly?.(call);
    return call;
  }

  get aliveAtMs(): number {
    return Math.max(this.#probe.aliveAtMs, this.#fallback?.aliveAtMs ?? 0);
  }

  get transferAtMs(): number {
    return Math.max(this.#transferAtMs, this.#fallback?.transferAtMs ?? 0);
  }

  probe(timeoutMs: number): void {
    this.#fallback?.probe(timeoutMs);
    const connection = this.#connection;
    if (connection === undefined || !this.#isReady || this.#probe.isUnderWay) return;
    this.#probe.begin(timeoutMs, () => connection.destroy(new Error('The server does not respond to pings')));
    connection.ping();
  }

  close(): void {
    this.#isClosed = true;
    this.#fallback?.close();
    this.#connection?.destroy();
    this.#abandon();
    for (const call of [...this.#calls]) call.fail('The client was closed');
  }

  #startWithToken(call: Call): void {
    if (this.#token === undefined) return this.#start(call);
    void this.#token().then((token) => {
      if (typeof token !== 'string') return call.onEnd(token);
      call.token = token;
      if (!call.isOver) this.#start(call);
    });
  }

  #start(call: Call): void {
    if (this.#isClosed) return queueMicrotask(() => call.fail('The client was closed'));
    if (this.#fallback !== undefined && performance.now() < this.#foreignUntilMs) return this.#fallback.#start(call);
    this.#calls.add(call);
    call.onOver = () => this.#calls.delete(call);
    if (this.#connection === undefined) this.#connect();
    else if (this.#isReady) this.#connection.start(call);
  }

  #connect(): void {
    const within = (timeoutMs: number, what: string): NodeJS.Timeout =>
      setTimeout(() => connection.destroy(new Error(`No ${what} within ${timeoutMs} ms`)), timeoutMs).unref();
    let timer = within(CONNECT_TIMEOUT_MS, 'connection');
    const connection: Connection = this.#makeConnection({
      onConnected: (timeoutMs = GREETING_TIMEOUT_MS) => {
        clearTimeout(timer);
        timer = within(timeoutMs, 'greeting');
      },
      onReady: () => {
        clearTimeout(timer);
        if (this.#connection === connection) this.#onReady(connection);
      },
      onGoing: () => {
        if (this.#connection === connection && this.#isReady) this.#abandon();
      },
      onAlive: () => this.#probe.alive(),
      onTransfer: () => {
        this.#probe.alive();
        this.#transferAtMs = this.#probe.aliveAtMs;
      },
      onClosed: (isForeign, cause) => {
        clearTimeout(timer);
        if (this.#connection === connection) this.#onClosed(isForeign, cause);
      },
    });
    this.#connection = connection;
    connection.open?.();
  }

  #onReady(connection: Connection): void {
    this.#isReady = true;
    this.#foreignInARow = 0;
    for (const call of this.#waiting()) connection.start(call);
  }

  /** Fails the calls that were waiting for the connection. It fails its started calls itself. */
  #onClosed(isForeign: boolean, cause: unknown): void {
    this.#abandon();
    if (cause instanceof TlsConfigError) {
      for (const call of this.#waiting()) call.onEnd(ownRefusal('TLS_FAILED', cause.message));
      return;
    }
    if (!isForeign || this.#fallback === undefined) {
      for (const call of this.#waiting()) call.fail('No connection could be made', cause);
      return;
    }
    this.#foreignInARow += 1;
    // A single occurrence may just be a server that was shutting down.
    if (this.#foreignInARow > 1) this.#foreignUntilMs = performance.now() + FOREIGN_FOR_MS;
    for (const call of this.#waiting()) {
      this.#calls.delete(call);
      this.#fallback.#start(call);
    }
  }

  /** Stops using the connection for new calls. Calls in flight may still finish. */
  #abandon(): void {
    this.#probe.end();
    this.#connection = undefined;
    this.#isReady = false;
  }

  #waiting(): Call[] {
    return [...this.#calls].filter((call) => !call.hasBegun);
  }
}

/**
 * Creates channels for Node.js. They use direct connections, which cost half as much as HTTP/2, and
 * fall back to HTTP/2 if the peer does not support them, as with an HTTP proxy.
 *
 * @param dial - Opens the connection to a server. Default: TCP.
 * @param tls - The TLS configuration. Default: the defaults of Node.js.
 * @param open - Is kept up to date with the open connections of all channels.
 */
export function nodeChannels(dial?: Dial, tls = new ClientTls({}), open: Set<Connection> = new Set()): OpenChannel {
  const listed =
    (make: MakeConnection): MakeConnection =>
    (events) => {
      const onClosed: ConnectionEvents['onClosed'] = (isForeign, cause) => {
        open.delete(connection);
        events.onClosed(isForeign, cause);
      };
      const connection = make({ ...events, onClosed });
      open.add(connection);
      return connection;
    };
  const dialDirect = dial ?? dialByName(makeSocket);
  const dialPlain = dial ?? dialByName(() => new Socket());
  return (target) => {
    const url = new URL(target.url);
    const plain = () => closeAtEnd(dialTo(dialPlain, url));
    if (url.protocol === 'https:')
      return new NodeChannel(
        target,
        listed((events) => new TlsConnection(plain(), () => tls.to(hostOf(url)), target, events)),
      );
    const http2 = new NodeChannel(
      target,
      listed((events) => new Http2Connection(plain(), target, events)),
    );
    const { messageBytesMax } = target;
    return new NodeChannel(
      target,
      listed((events) => new DirectConnection(dialTo(dialDirect, url), messageBytesMax, events)),
      http2,
    );
  };
}

/** The timeout of a connection's ping. At most one ping is pending at a time. */
class Probe {
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** When the server was last known to be alive, on the `performance.now()` clock; 0 if never. */
  aliveAtMs = 0;

  get isUnderWay(): boolean {
    return this.#timer !== undefined;
  }

  /** @param onSilence - Called when neither `alive` nor `end` was called within the time. */
  begin(timeoutMs: number, onSilence: () => void): void {
    this.end();
    const timer = setTimeout(() => {
      // If this process was paused, the pong may be waiting in the socket. Two immediates let it be
      // read first.
      setImmediate(() =>
        setImmediate(() => {
          if (this.#timer === timer) onSilence();
        }),
      );
    }, timeoutMs);
    timer.unref();
    this.#timer = timer;
  }

  /** Records that data has arrived. */
  alive(): void {
    this.aliveAtMs = performance.now();
    this.end();
  }

  /** Cancels the timeout. */
  end(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
