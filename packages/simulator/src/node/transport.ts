import type { Message, PeerEvents, PeerTransport, ServerId, SnapshotReader } from '@zkl/consensus';

/** What a simulated transport needs from its process and the network. */
export interface TransportHost {
  isRunning(): boolean;
  /** Connects the server to the others, once its transport has started. */
  attach(): void;
  detach(): void;
  send(to: ServerId, message: Message): void;
  sendSnapshot(to: ServerId, attempt: number, snapshot: SnapshotReader, signal: AbortSignal): Promise<void>;
}

/** The peer transport of one server process, over the simulated network. */
export class NodeTransport implements PeerTransport {
  readonly #host: TransportHost;
  events: PeerEvents | undefined;

  constructor(host: TransportHost) {
    this.#host = host;
  }

  start(events: PeerEvents): Promise<void> {
    this.events = events;
    if (this.#host.isRunning()) this.#host.attach();
    return Promise.resolve();
  }

  send(to: ServerId, message: Message): void {
    if (this.#host.isRunning()) this.#host.send(to, message);
  }

  sendSnapshot(to: ServerId, attempt: number, snapshot: SnapshotReader, signal: AbortSignal): Promise<void> {
    return this.#host.sendSnapshot(to, attempt, snapshot, signal);
  }

  stop(): Promise<void> {
    if (this.#host.isRunning()) this.#host.detach();
    this.events = undefined;
    return Promise.resolve();
  }
}
