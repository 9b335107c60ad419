import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type {
  Http2Server,
  Http2ServerRequest,
  Http2ServerResponse,
  IncomingHttpHeaders,
  ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { ServerTls } from '../../security/tls/server-tls.ts';
import type { ClearText } from '../../security/tls/tls-status.ts';
import { ClearTextClients } from './clear-text-clients.ts';
import { ConnectionCaps } from './connection-caps.ts';
import { DescriptorReserve } from './descriptor-reserve.ts';
import { Http2Guard } from './http2-guard.ts';
import { createHttp1, createHttp2 } from './http-servers.ts';
import { oneAtATime } from './pipelining.ts';
import { inHttp1, NO_TLS, PEER_TLS_NEEDED, TLS_NEEDED, type Rejection } from './encode-connection-rejection.ts';
import { silentLogger } from '../../base/logging/logger.ts';
import { CHARGES, type ChargedSocket } from '../../coordination/client-limits/connection-usage.ts';
import { Owners } from '../../coordination/client-limits/per-owner-accounting.ts';
import { portErrorOf } from '../../base/errors/port-error.ts';
import { PORT_LIMITS, type PortLimits, type ResolvedPortLimits } from '../../options/port-limits.ts';
import { sniffProtocol } from './protocol-sniffer.ts';
import { protocolTable, type Protocol, type ProtocolHandler } from './protocol-handler-table.ts';
import { TlsMemory } from './tls-memory-limit.ts';
import { sliceSocket, sliceStream } from './tls-write-slicing.ts';

/** Why the port closed a connection without serving it. */
export type ConnectionRefusal =
  | 'unknown-protocol'
  | 'sniff-timeout'
  | 'too-many-connections'
  | 'too-many-from-address'
  | 'too-many-open-files'
  | 'closing'
  | 'tls-needed'
  | 'tls-failed';

/** Options of `listenSharedPort`. */
export interface SharedPortOptions {
  /** The host name or IP address to listen on. */
  readonly host: string;
  /** The TCP port. With 0 the operating system chooses a free one. */
  readonly port: number;
  /** Connection and HTTP limits. See `PORT_LIMITS` for the defaults. */
  readonly limits: PortLimits;
  /** The table that client connections are charged to. Default: one of the port's own. */
  readonly owners?: Owners;
  /**
   * Replaces the TCP listener, for tests and simulations that use no real ports. The sockets that
   * it delivers may be paused or flowing. Default: node:net.
   */
  readonly listen?: ((onConnection: (socket: Socket) => void) => Promise<OtherListener>) | undefined;
  /** Serves a request over HTTP/1.1 or HTTP/2. */
  readonly onHttp: (
    request: IncomingMessage | Http2ServerRequest,
    response: ServerResponse | Http2ServerResponse,
  ) => void;
  /**
   * Is offered every HTTP/2 stream before `onHttp`. Returns true if it serves the stream, or false
   * to leave it untouched for `onHttp`.
   */
  readonly onHttp2Stream?: ((stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => boolean) | undefined;
  /**
   * Takes over a paused connection from another server. `head` holds the bytes read so far,
   * including the peer magic. Until `onAuthenticated` is called, the port may close the connection
   * to free its file descriptor.
   */
  readonly onPeer: (socket: Socket, head: Buffer, onAuthenticated: () => void) => void;
  /** Takes over a paused ZooKeeper connection, or returns false to have it closed. */
  readonly onZooKeeper?: ((socket: Socket, head: Buffer) => boolean) | undefined;
  /**
   * Creates the handler of the direct protocol (see docs/internals/wire-protocols.md) once the
   * limits are resolved. Without it, direct connections are closed.
   */
  readonly direct?: ((limits: ResolvedPortLimits) => ProtocolHandler) | undefined;
  /**
   * Runs TLS handshakes, and decides who must use TLS. Without it, connections that start a TLS
   * handshake are closed.
   */
  readonly tls?: ServerTls | undefined;
  /** Called for each connection that is closed without being served, for metrics and logs. */
  readonly onRefused?: ((reason: ConnectionRefusal, remoteAddress: string, lacksMemory?: boolean) => void) | undefined;
  /** Called in addition if the reason is a client's certificate. */
  readonly onCertificateRefused?: ((remoteAddress: string) => void) | undefined;
}

/** A listener that replaces the TCP port in tests and simulations. */
export interface OtherListener {
  readonly address: { readonly host: string; readonly port: number };
  /** Stops accepting connections. Established connections stay open. */
  close(): void;
}

/**
 * Opens the single TCP port that clients and other servers share, so that an operator has one
 * address to configure per server.
 *
 * The port reads the first bytes of each connection and looks them up in the table in
 * `protocol-handler-table.ts`: HTTP/1.1, HTTP/2 with prior knowledge, the direct, peer and
 * ZooKeeper protocols, or TLS around any of these. It applies the connection limits and the TLS
 * requirements, and hands the socket to that protocol's handler. Connections of an unknown protocol
 * are closed.
 *
 * Rejects with a `PortError`.
 */
export async function listenSharedPort(options: SharedPortOptions): Promise<SharedPort> {
  const port = new SharedPort(options, { ...PORT_LIMITS, ...options.limits });
  await port.listen();
  return port;
}

type StreamListener = (
  this: Http2Server,
  stream: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
  ...rest: unknown[]
) => void;

/** A listening port. `listenSharedPort` opens one. */
export class SharedPort {
  readonly #options: SharedPortOptions;
  readonly #limits: ResolvedPortLimits;
  readonly #caps: ConnectionCaps;
  readonly #descriptors = new DescriptorReserve(EVICTABLE_MAX);
  /** The TCP socket of each TLS connection. */
  readonly #rawSockets = new WeakMap<Socket, Socket>();
  /** TLS clients that are refused for lack of descriptors, and learn that after the handshake. */
  readonly #lateRefusals = new WeakSet<Socket>();
  /** Undefined if the operator has chosen another limit on connections. */
  readonly #tlsMemory: TlsMemory | undefined;
  readonly #protocols: readonly Protocol[];
  readonly #clearText = new ClearTextClients();
  readonly #http1: Server;
  readonly #http2: Http2Server;
  /**
   * node:http's own `connection` listeners. They are removed from the server and called only once a
   * connection is known to be HTTP/1.1.
   */
  readonly #serveHttp1: readonly ((socket: Socket) => void)[];
  readonly #sniffing = new Set<Socket>();
  readonly #peers = new WeakSet<Socket>();
  #address: { readonly host: string; readonly port: number } = { host: '', port: 0 };
  #other: OtherListener | undefined;
  #closed: Promise<void> | undefined;

  constructor(options: SharedPortOptions, limits: ResolvedPortLimits) {
    this.#options = options;
    this.#limits = limits;
    this.#caps = new ConnectionCaps(
      limits,
      options.owners ?? new Owners({ connections: limits.connectionsMax }, silentLogger),
      this.#descriptors,
    );
    this.#tlsMemory = limits.connectionsMax === PORT_LIMITS.connectionsMax ? new TlsMemory() : undefined;
    const guard = new Http2Guard(limits);
    this.#protocols = protocolTable({
      http1: { accept: (socket, head) => this.#acceptHttp1(socket, head) },
      http2: {
        accept: (socket, head) => this.#acceptHttp2(socket, head),
        closeAll: () => guard.closeAll(),
        stop: () => guard.stop(),
      },
      direct: options.direct?.(limits),
      peer: (socket, head) =>
        options.onPeer(socket, head, () => this.#descriptors.keep(this.#rawSockets.get(socket) ?? socket)),
      zookeeper: (socket, head) => {
        if (options.onZooKeeper?.(socket, head) !== true) this.#refuse(socket, 'unknown-protocol');
      },
      startTls: (spokenBy, socket, hello) => this.#secure(spokenBy, socket, hello),
    });
    // The HTTP/1.1 server owns the listening socket, because node:http enforces its header and
    // request timeouts only on a server that listens itself.
    this.#http1 = createHttp1(limits);
    this.#serveHttp1 = this.#http1.listeners('connection') as ((socket: Socket) => void)[];
    this.#http1.removeAllListeners('connection');
    this.#http1.on('connection', (socket: Socket) => this.#onConnection(socket));
    this.#http1.on('request', oneAtATime(options.onHttp));
    this.#http2 = createHttp2(limits);
    this.#http2.on('request', options.onHttp);
    // Remove node:http2's own `stream` listener, which turns a stream into a `request` event, and
    // call it only for streams that the gRPC engine declines.
    const makeRequest = this.#http2.listeners('stream') as StreamListener[];
    this.#http2.removeAllListeners('stream');
    this.#http2.on('stream', (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, ...rest: [number, string[]]) => {
      // This event comes one tick after the headers, so the client may have cancelled the call. Its
      // `close` event may be over too, and `respond` would throw.
      if (stream.closed || stream.destroyed) return void stream.on('error', () => undefined).destroy();
      sliceStream(stream);
      if (options.onHttp2Stream?.(stream, headers) === true) return;
      for (const listener of makeRequest) listener.call(this.#http2, stream, headers, ...rest);
    });
    this.#http2.on('session', (session) => guard.watch(session));
  }

  /** The bound address, with the actual port if port 0 was requested. */
  get address(): { host: string; port: number } {
    return this.#address;
  }

  /** Number of open connections of all protocols. */
  get connections(): number {
    return this.#caps.size;
  }

  /** Returns counts and addresses of the clients that connect without TLS. */
  clearText(): ClearText {
    return this.#clearText.read();
  }

  async listen(): Promise<void> {
    const { host, port, listen } = this.#options;
    if (listen !== undefined) {
      this.#other = await listen((socket) => this.#onConnection(socket));
      this.#address = this.#other.address;
      return;
    }
    try {
      // Without a host, Node.js binds to all addresses. Unlike `::`, that also works without IPv6.
      // Without `exclusive`, the workers of node:cluster would share the port, even port 0.
      this.#http1.listen({ host: host === '::' ? undefined : host, port, backlog: 1_024, exclusive: true });
      await once(this.#http1, 'listening');
      const bound = this.#http1.address() as AddressInfo;
      this.#address = { host: bound.address, port: bound.port };
    } catch (error) {
      for (const { handler } of this.#protocols) handler.stop?.();
      throw portErrorOf(error as NodeJS.ErrnoException, host, port);
    }
    // An accept error such as EMFILE loses one connection. Without a listener it would crash the
    // process.
    this.#http1.on('error', () => undefined);
  }

  /**
   * Shuts the port down. Stops accepting, notifies HTTP clients (GOAWAY, `connection: close`),
   * waits up to `graceMs` for running requests, then destroys all remaining connections, including
   * those of peers. Resolves when every socket is closed. Repeated calls share the first call's
   * result and grace period.
   */
  close(options: { readonly graceMs: number }): Promise<void> {
    this.#closed ??= this.#close(options.graceMs);
    return this.#closed;
  }

  async #close(graceMs: number): Promise<void> {
    const closed = this.#stopListening();
    for (const socket of this.#sniffing) {
      this.#options.tls?.cancel(socket);
      socket.destroy();
    }
    await this.endConnections({ graceMs });
    for (const socket of this.#caps.sockets) socket.destroy();
    await closed;
    for (const { handler } of this.#protocols) handler.stop?.();
  }

  /**
   * Drains the current client connections as `close` does, but keeps listening. Peer connections
   * and connections accepted in the meantime stay open. Resolves when the drained ones are closed.
   */
  async endConnections({ graceMs }: { readonly graceMs: number }): Promise<void> {
    const clients = [...this.#caps.sockets].filter((socket) => !this.#peers.has(socket) && !this.#sniffing.has(socket));
    for (const { handler } of this.#protocols) handler.closeAll?.();
    const deadlineMs = performance.now() + graceMs;
    // Idle connections close at once. Those with a running request close after the response, or at
    // the deadline.
    while (clients.some((socket) => !socket.destroyed) && performance.now() < deadlineMs) {
      await new Promise((resolve) => setTimeout(resolve, 5));
      this.#http1.closeIdleConnections();
    }
    for (const socket of clients) socket.destroy();
  }

  #stopListening(): Promise<void> {
    if (this.#other === undefined) return new Promise((resolve) => this.#http1.close(() => resolve()));
    this.#other.close();
    return Promise.resolve();
  }

  #onConnection(socket: Socket): void {
    // Until a handler takes the socket over, its errors need no handling: a `close` event follows.
    socket.on('error', () => undefined);
    const refusal = this.#closed === undefined ? this.#caps.enter(socket) : 'closing';
    if (refusal !== undefined) {
      this.#refuse(socket, refusal);
      return;
    }
    if (!this.#descriptors.enter(socket)) {
      this.#options.onRefused?.('too-many-open-files', socket.remoteAddress ?? '');
      socket.destroy();
      return;
    }
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    this.#sniff(socket, socket, (protocol, head) => this.#route(socket, protocol, head));
  }

  /**
   * Detects the protocol of a connection, and closes the connection if that fails.
   *
   * @param raw - The TCP socket that counts towards the limits. It differs from `socket` within
   *   TLS.
   */
  #sniff(socket: Socket, raw: Socket, onKnown: (protocol: Protocol, head: Buffer) => void): void {
    this.#sniffing.add(raw);
    sniffProtocol(this.#protocols, socket, this.#limits.sniffTimeoutMs, (result) => {
      this.#sniffing.delete(raw);
      if (result.head !== undefined) onKnown(result.kind, result.head);
      else if (result.kind === 'timeout') this.#refuse(socket, 'sniff-timeout');
      else if (result.kind === 'unknown') this.#refuse(socket, 'unknown-protocol');
      else socket.destroy();
    });
  }

  #route(socket: Socket, { handler, spokenBy, tls }: Protocol, head: Buffer): void {
    const isClient = spokenBy === 'client';
    if (!isClient) this.#peers.add(socket);
    const memory = isClient && tls === 'handshake' ? this.#tlsMemory : undefined;
    const capacity = memory?.capacity(this.#sniffing.size) ?? 'free';
    const refusal = isClient ? this.#caps.admitClient(socket, capacity) : undefined;
    if (refusal === 'too-many-open-files') {
      if (tls !== 'handshake') return this.#refuseForDescriptors(socket, handler);
      // Without a reason, `zkl status` would take this server for one that is down.
      this.#lateRefusals.add(socket);
      return handler.accept(socket, head);
    }
    if (refusal !== undefined) {
      handler.refuse?.(socket, 'TOO_MANY_CONNECTIONS');
      return this.#refuse(socket, refusal, capacity !== 'free');
    }
    memory?.add(socket);
    if (tls === 'handshake') return handler.accept(socket, head);
    if (this.#options.tls?.isRequiredOf(spokenBy) === true)
      return this.#reject(socket, handler, isClient ? TLS_NEEDED : PEER_TLS_NEEDED);
    if (isClient) this.#clearText.add(socket);
    handler.accept(socket, head);
  }

  #secure(spokenBy: Protocol['spokenBy'], raw: Socket, hello: Buffer): void {
    const { tls } = this.#options;
    if (tls === undefined) return this.#reject(raw, { refuse: () => raw.write(inHttp1(NO_TLS)) }, NO_TLS);
    this.#sniffing.add(raw);
    tls.accept(spokenBy, raw, hello, ({ secure, refusal }) => {
      this.#sniffing.delete(raw);
      if (secure === undefined) return this.#options.onRefused?.('tls-failed', raw.remoteAddress ?? '');
      if (spokenBy === 'client') sliceSocket(secure);
      (secure as ChargedSocket)[CHARGES] = (raw as ChargedSocket)[CHARGES];
      this.#rawSockets.set(secure, raw);
      this.#sniff(secure, raw, (protocol, head) => {
        // Otherwise a client could use the connection slots reserved for servers by starting TLS as
        // one.
        if (protocol.tls !== 'allowed' || protocol.spokenBy !== spokenBy)
          return this.#refuse(secure, 'unknown-protocol');
        if (this.#lateRefusals.has(raw)) return this.#refuseForDescriptors(secure, protocol.handler);
        const rejection: Rejection | undefined =
          refusal === undefined ? protocol.checkTls?.(secure) : { code: 'CREDENTIALS_REFUSED', message: refusal };
        if (refusal !== undefined && spokenBy === 'client')
          this.#options.onCertificateRefused?.(raw.remoteAddress ?? '');
        if (rejection === undefined) protocol.handler.accept(secure, head);
        else this.#reject(secure, protocol.handler, rejection);
      });
    });
  }

  /**
   * Sends the reason for a rejection in the connection's own protocol, and closes it without
   * serving any request.
   */
  #reject(socket: Socket, handler: Pick<ProtocolHandler, 'refuse'>, rejection: Rejection): void {
    const reason = rejection === TLS_NEEDED || rejection === PEER_TLS_NEEDED ? 'tls-needed' : 'tls-failed';
    this.#options.onRefused?.(reason, socket.remoteAddress ?? '');
    handler.refuse?.(socket, rejection);
    // Keep reading for a while: closing with unread input resets the connection, and the client
    // could lose the error message.
    socket.end().resume();
    setTimeout(() => socket.destroy(), LINGER_MS).unref();
  }

  #acceptHttp1(socket: Socket, head: Buffer): void {
    socket.unshift(head);
    for (const serve of this.#serveHttp1) serve.call(this.#http1, socket);
    socket.resume();
  }

  #acceptHttp2(socket: Socket & ChargedSocket, head: Buffer): void {
    socket.unshift(head);
    // node:http creates sockets with `allowHalfOpen` and closes them itself, but node:http2 does
    // not. The connection and its streams would stay open after the client's process has died.
    socket.allowHalfOpen = false;
    // node:http2 wraps a socket that is not a real one, such as those of in-memory clusters.
    this.#http2.once('session', (session) => ((session.socket as ChargedSocket)[CHARGES] = socket[CHARGES]));
    this.#http2.emit('connection', socket);
  }

  #refuseForDescriptors(socket: Socket, handler: ProtocolHandler): void {
    const message = `The server has reached ${this.#descriptors.limitName}: close connections, or raise that limit.`;
    handler.refuse?.(socket, 'TOO_MANY_CONNECTIONS', message);
    this.#refuse(socket, 'too-many-open-files');
  }

  #refuse(socket: Socket, reason: ConnectionRefusal, lacksMemory = false): void {
    this.#options.onRefused?.(reason, socket.remoteAddress ?? '', lacksMemory);
    socket.destroySoon();
  }
}

/** Half of the descriptors that are reserved for peers and short connections. */
const EVICTABLE_MAX = 10;

/** How long a rejected connection stays open, so that the remote side can read the reason. */
const LINGER_MS = 1_000;
