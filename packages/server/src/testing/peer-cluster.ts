import type { Socket } from 'node:net';
import type { Message, PeerEvents, ServerId, Zxid } from '@zkl/consensus';
import { silentLogger, type LogFields, type Logger } from '../base/logging/logger.ts';
import { listenSharedPort, type SharedPort } from '../api/port/shared-port.ts';
import { PEER_MAGIC } from '../peer/frames/peer-magic.ts';
import { FRAME_LENGTH_BYTES } from '../peer/frames/frame.ts';
import { FrameCursor } from '../peer/frames/frame-cursor.ts';
import { decodeHello, decodeHelloVersions } from '../peer/messages/handshake-codec.ts';
import type { PeerLimits } from '../peer/peer-limits.ts';
import { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import type { TcpPeerTransportOptions } from '../peer/transport-options.ts';

/**
 * A minimal server for the transport's tests: only a listening port and a peer transport. It is not
 * published.
 */
export interface TestPeer {
  readonly id: ServerId;
  readonly port: SharedPort;
  readonly transport: TcpPeerTransport;
  readonly logger: RecordingLogger;
  /** The open incoming peer connections, each with the server id from its hello frame. */
  readonly sockets: ReadonlyMap<Socket, ServerId>;
}

/** A logger that stores its lines for assertions. */
class RecordingLogger implements Logger {
  readonly lines: { level: string; fields: LogFields; message: string | undefined }[] = [];

  debug = (fields: LogFields, message?: string): void => void this.lines.push({ level: 'debug', fields, message });
  info = (fields: LogFields, message?: string): void => void this.lines.push({ level: 'info', fields, message });
  warn = (fields: LogFields, message?: string): void => void this.lines.push({ level: 'warn', fields, message });
  error = (fields: LogFields, message?: string): void => void this.lines.push({ level: 'error', fields, message });
  fatal = (fields: LogFields, message?: string): void => void this.lines.push({ level: 'fatal', fields, message });
  child = (): Logger => silentLogger;

  /** Returns the logged lines with this `event` field, oldest first. */
  of(event: string): readonly { level: string; fields: LogFields; message: string | undefined }[] {
    return this.lines.filter((line) => line.fields.event === event);
  }
}

/** Records the events that a transport emits, for assertions. */
export class RecordedEvents implements PeerEvents {
  readonly log: string[] = [];
  readonly up = new Set<ServerId>();
  readonly messages: { from: ServerId; message: Message }[] = [];
  install: (chunks: AsyncIterable<Uint8Array>, attempt: number, zxid: Zxid) => Promise<void> = () => Promise.resolve();

  onMessage(from: ServerId, message: Message): void {
    this.messages.push({ from, message });
  }

  onPeerUp(peer: ServerId): void {
    this.log.push(`up ${peer}`);
    this.up.add(peer);
  }

  onPeerLost(peer: ServerId): void {
    this.log.push(`lost ${peer}`);
    this.up.delete(peer);
  }

  onSnapshot(_from: ServerId, attempt: number, zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.install(chunks, attempt, zxid);
  }
}

/** A group of peer transports for tests, each listening on its own loopback port. */
export class TestCluster {
  readonly peers = new Map<ServerId, TestPeer>();
  readonly members = new Map<ServerId, { host: string; port: number }>();
  readonly #limits: PeerLimits;
  readonly #ports: SharedPort[] = [];
  readonly #transports: TcpPeerTransport[] = [];

  constructor(limits: PeerLimits = {}) {
    this.#limits = limits;
  }

  static async open(ids: readonly ServerId[], limits: PeerLimits = {}): Promise<TestCluster> {
    const cluster = new TestCluster(limits);
    for (const id of ids) await cluster.add(id);
    return cluster;
  }

  get(id: ServerId): TestPeer {
    const peer = this.peers.get(id);
    if (peer === undefined) throw new Error(`no server ${id}`);
    return peer;
  }

  /**
   * Adds a server that listens on a port, but whose transport is not started yet. With `join:
   * false`, its address is left out of the member list.
   */
  async add(
    id: ServerId,
    options: Partial<TcpPeerTransportOptions> & { join?: boolean; port?: number } = {},
  ): Promise<TestPeer> {
    const { join = true, port: listenPort = 0, ...override } = options;
    const logger = new RecordingLogger();
    const sockets = new Map<Socket, ServerId>();
    const port = await listenSharedPort({
      host: '127.0.0.1',
      port: listenPort,
      limits: {},
      onHttp: (_request, response) => void response.end(),
      onPeer: (socket, head) => {
        sockets.set(socket, senderOf(head));
        socket.once('close', () => sockets.delete(socket));
        transport.accept(socket, head);
      },
    });
    if (join) this.members.set(id, { host: '127.0.0.1', port: port.address.port });
    const transport = new TcpPeerTransport({
      id,
      clusterId: 'test',
      members: this.members,
      secret: 'a secret',
      logger,
      limits: this.#limits,
      ...override,
    });
    const peer = { id, port, transport, logger, sockets };
    this.peers.set(id, peer);
    this.#ports.push(port);
    this.#transports.push(transport);
    return peer;
  }

  /** Starts all transports and waits until every pair of servers is connected. */
  async start(): Promise<Map<ServerId, RecordedEvents>> {
    const all = new Map<ServerId, RecordedEvents>();
    for (const [id, { transport }] of this.peers) {
      const events = new RecordedEvents();
      all.set(id, events);
      await transport.start(events);
    }
    await until(() => [...all.values()].every((events) => events.up.size === all.size - 1));
    return all;
  }

  /**
   * Simulates a network failure by destroying the sockets between two servers, in both directions.
   */
  disconnect(a: ServerId, b: ServerId): void {
    this.cut(a, b);
    this.cut(b, a);
  }

  /** Destroys the incoming peer connections of server `to`: all, or those of server `from`. */
  cut(to: ServerId, from?: ServerId): void {
    for (const [socket, sender] of this.get(to).sockets) if (from === undefined || sender === from) socket.destroy();
  }

  async close(): Promise<void> {
    await Promise.all(this.#transports.map((transport) => transport.stop()));
    await Promise.all(this.#ports.map((port) => port.close({ graceMs: 0 })));
  }
}

/**
 * Returns the id of the dialling server from its hello frame, or 0 if there is no valid hello.
 * Assumes that the hello arrives in the same chunk as the magic bytes, as it does on loopback.
 */
function senderOf(head: Buffer): ServerId {
  try {
    const cursor = new FrameCursor(head.subarray(PEER_MAGIC.byteLength + FRAME_LENGTH_BYTES));
    return decodeHello(cursor, decodeHelloVersions(cursor)).from;
  } catch {
    return 0;
  }
}

/** Polls until `condition` is true. Throws after `deadlineMs`. */
export async function until(condition: () => boolean, deadlineMs = 10_000): Promise<void> {
  const endMs = performance.now() + deadlineMs;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error(`timed out waiting until ${condition.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}
