import {
  RawClient,
  type ConnectOptions,
  type ConnectResponse,
  type RawRequest,
  type Received,
} from '@zkl/zookeeper/testing';
import { dial, type NetworkNode } from '../server-network.ts';
import type { Party } from '../network.ts';
import type { SimulatedSocket } from '../simulated-socket.ts';

/** What a connection reports to its session. */
export interface ConnectionEvents {
  /** `timeoutMs` is 0 if the session has expired. */
  onConnected(response: ConnectResponse): void;
  onReceived(received: Received): void;
  /** Nothing was sent for a third of the session timeout. */
  onIdle(): void;
  onClosed(): void;
}

/**
 * One TCP connection with the timers of ZooKeeper's Java client: it asks for a ping after a third
 * of the session timeout, and closes after two thirds without input.
 */
export class ZooKeeperConnection {
  readonly raw: RawClient;
  readonly #socket: SimulatedSocket;
  readonly #events: ConnectionEvents;
  readonly #timeoutMs: number;
  #unsent: Buffer[] = [];
  #sentAtMs = performance.now();
  #receivedAtMs = performance.now();
  #timer: ReturnType<typeof setTimeout>;

  constructor(node: NetworkNode, to: Party, options: ConnectOptions & { timeoutMs: number }, events: ConnectionEvents) {
    this.#events = events;
    this.#timeoutMs = options.timeoutMs;
    this.#socket = dial(node, to);
    this.raw = new RawClient((bytes) => this.#write(bytes));
    this.raw.onReceived = (received) => events.onReceived(received);
    this.#socket.on('data', (chunk) => {
      this.#receivedAtMs = performance.now();
      this.raw.onData(chunk as Buffer);
    });
    this.#socket.on('error', () => undefined);
    this.#socket.on('close', () => this.close());
    this.#timer = setTimeout(() => this.close(), options.timeoutMs / 2);
    void this.raw.connect(options).then((response) => {
      if (response === undefined || this.raw.isClosed) return;
      clearTimeout(this.#timer);
      this.#timer = setTimeout(() => this.#onTimer(), 0);
      events.onConnected(response);
    });
  }

  /** When the server wrote the newest bytes that have arrived, in virtual time. */
  get inputSentAt(): number {
    return this.#socket.inputSentAt;
  }

  send(request: RawRequest, xid: number): void {
    void this.raw.send(request, xid);
  }

  close(): void {
    if (this.raw.isClosed) return;
    clearTimeout(this.#timer);
    this.#socket.destroy();
    this.raw.onClose();
    this.#events.onClosed();
  }

  /** Queues bytes for the socket. Requests of the same simulation event share one write. */
  #write(bytes: Buffer): void {
    this.#sentAtMs = performance.now();
    if (this.#unsent.push(Buffer.from(bytes)) > 1) return;
    queueMicrotask(() => {
      this.#socket.write(Buffer.concat(this.#unsent));
      this.#unsent = [];
    });
  }

  #onTimer(): void {
    const nowMs = performance.now();
    const thirdMs = this.#timeoutMs / 3;
    const closeAtMs = this.#receivedAtMs + 2 * thirdMs;
    if (nowMs >= closeAtMs) return this.close();
    if (nowMs >= this.#sentAtMs + thirdMs) this.#events.onIdle();
    const pingAtMs = this.#sentAtMs + thirdMs;
    this.#timer = setTimeout(
      () => this.#onTimer(),
      (pingAtMs > nowMs ? Math.min(closeAtMs, pingAtMs) : closeAtMs) - nowMs,
    );
  }
}
