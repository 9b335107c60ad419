import { ChangeHistory, OrderingBarriers, ZnodeStateMachine } from '@zkl/state-machine';
import { ByteWriter, encodeCommand, LEVEL_OF_ZOOKEEPER, type Command, type Result, type Zxid } from '@zkl/wire';
import { FrontEnd } from '../front-end.ts';
import type { Delivery, Host, HostLogger, HostStatus, LinkEvents, PartialFrame } from '../host-interface.ts';
import type { FrontEndLimits } from '../limits.ts';
import { GLOBAL_RUNTIME, type Runtime } from '../runtime.ts';
import { MemoryLink } from './memory-link.ts';
import { MemorySocket } from './memory-socket.ts';
import type { ConnectOptions, ConnectResponse, RawClient } from './raw-client.ts';

/** Both ends of a connection to a `MemoryHost`. */
export interface MemoryConnection {
  readonly client: RawClient;
  readonly socket: MemorySocket;
  readonly link: MemoryLink;
  readonly connected: ConnectResponse | undefined;
}

const VALUE_BYTES_MAX = 1_048_576;

function deliveryOf(host: Pick<MemoryHost, 'sendsLeft' | 'waitingSends'>): Delivery {
  return {
    get maySend() {
      return host.sendsLeft > 0;
    },
    wait: (task) => host.waitingSends.add(task),
    onEncoded: () => undefined,
    onSent: () => (host.sendsLeft -= 1),
  };
}

/**
 * A front end on the real state machine, without consensus, network or real time. A test decides
 * when writes are committed, when heartbeats are confirmed, and how time passes.
 */
export class MemoryHost implements Host<MemorySocket> {
  readonly changes = new ChangeHistory({ changesMax: 4_096, bytesMax: 1 << 23 });
  readonly state = new ZnodeStateMachine({ history: this.changes });
  readonly barriers = new OrderingBarriers(this.state);
  readonly frontEnd: FrontEnd<MemorySocket>;
  readonly frameBytesMax = VALUE_BYTES_MAX + 65_536;
  /** The fields of all log lines. */
  readonly lines: { readonly event: string }[] = [];
  readonly links = new Map<MemorySocket, MemoryLink>();
  /** The partially received frames. `refuse` acts as the server's limit does. */
  readonly partialFrames = new Set<{ bytes: number; readonly refuse: () => void }>();
  isServing = true;
  /** While false, writes wait for `commit`. */
  commitsAtOnce = true;
  confirmsHeartbeats = true;
  /** The result of `status`. Undefined stands for a client without the right `observe`. */
  currentStatus: HostStatus | undefined;
  /** The clock. Setting it runs no timers, as in a suspended process: see `passTime`. */
  nowMs = 0;
  readonly runtime: Runtime = {
    ...GLOBAL_RUNTIME,
    nowMs: () => this.nowMs,
    every: (_intervalMs, callback) => {
      this.#onTick = callback;
      return () => (this.#onTick = undefined);
    },
  };
  readonly logger: HostLogger = {
    warn: (fields) => this.lines.push(fields),
    error: (fields) => this.lines.push(fields),
  };
  /** How many more socket writes may have events, and the connections that wait for more. */
  sendsLeft = Infinity;
  readonly waitingSends = new Set<() => void>();
  readonly delivery: Delivery = deliveryOf(this);
  #onTick: (() => void) | undefined;
  readonly #proposals: {
    readonly bytes: Uint8Array | undefined;
    readonly done: (result: Result | undefined) => void;
  }[] = [];

  constructor(limits: Partial<FrontEndLimits> = {}) {
    this.frontEnd = new FrontEnd(this, limits);
    this.apply({
      kind: 'raiseLevel',
      level: LEVEL_OF_ZOOKEEPER,
      limits: { valueBytesMax: VALUE_BYTES_MAX, sessionsMax: 1_000 },
      history: { id: new Uint8Array(16).fill(1), parent: undefined },
    });
  }

  get appliedZxid(): Zxid {
    return this.state.appliedZxid;
  }

  status(): HostStatus | undefined {
    return this.currentStatus;
  }

  link(socket: MemorySocket, events: LinkEvents): MemoryLink {
    const link = new MemoryLink(this, socket.remoteAddress, events);
    this.links.set(socket, link);
    return link;
  }

  partialRequest(refuse: () => void): PartialFrame {
    const frame = { bytes: 0, refuse };
    this.partialFrames.add(frame);
    return { hold: (bytes) => (frame.bytes = bytes), end: () => this.partialFrames.delete(frame) };
  }

  /** Returns a socket that the front end accepts with its first bytes. */
  openSocket({ isRaw = false, address = '10.0.0.1' } = {}): MemorySocket {
    const socket: MemorySocket = new MemorySocket(address, isRaw, (head) => this.frontEnd.accept(socket, head));
    return socket;
  }

  /** Opens a connection, and waits for the connect response. */
  async connect(options: ConnectOptions & { readonly address?: string } = {}): Promise<MemoryConnection> {
    const socket = this.openSocket({ address: options.address });
    const connected = await socket.client.connect(options);
    return { client: socket.client, socket, link: this.links.get(socket)!, connected };
  }

  propose(bytes: Uint8Array | undefined, done: (result: Result | undefined) => void): void {
    if (this.#proposals.push({ bytes, done }) === 1 && this.commitsAtOnce) queueMicrotask(() => this.commit());
  }

  /** Applies the oldest waiting writes as one block, and then replies to them. */
  commit(count = Infinity): void {
    const proposals = this.#proposals.splice(0, count);
    const results = [...this.#applyBlock(proposals.flatMap(({ bytes }) => (bytes === undefined ? [] : [bytes])))];
    results.reverse();
    for (const { bytes, done } of proposals) done(bytes && results.pop());
  }

  /** Applies writes of a native client at once, as one block ahead of all waiting writes. */
  apply(...commands: Command[]): readonly Result[] {
    return this.#applyBlock(commands.map((command) => encodeCommand(command)));
  }

  /** Lets each connection that waits with events send once. */
  runWaitingSends(): void {
    const tasks = [...this.waitingSends];
    this.waitingSends.clear();
    for (const task of tasks) task();
  }

  /** Waits until everything that needs no time has happened. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < 2; turn++) await new Promise((resolve) => setImmediate(resolve));
  }

  /** Advances the clock, and runs the front end's timer every `stepMs`. */
  async passTime(ms: number, stepMs = 50): Promise<void> {
    await this.settle();
    for (let left = ms; left > 0; left -= stepMs) {
      this.nowMs += Math.min(left, stepMs);
      this.#onTick?.();
      await this.settle();
    }
  }

  #applyBlock(writes: readonly Uint8Array[]): readonly Result[] {
    if (writes.length === 0) return [];
    const writer = new ByteWriter();
    for (const bytes of writes) {
      writer.u32(bytes.length);
      writer.raw(bytes);
    }
    const firstCounter = this.state.appliedZxid.counter + 1;
    const timeMs = 1_700_000_000_000 + this.nowMs;
    const block = { epoch: 1, leader: 1, firstCounter, count: writes.length, timeMs, payload: writer.content() };
    const results = this.barriers.apply(block, true);
    this.frontEnd.onApplied();
    return results;
  }
}
