/** The connections of one client in virtual time, whose bytes a test delays in each direction. */
import { Duplex } from 'node:stream';

/** One direction of a connection. It loses no bytes, and keeps their order. */
class Direction {
  readonly #delayed: (() => void)[] = [];
  #stalls = 0;

  get isStalled(): boolean {
    return this.#stalls > 0;
  }

  pass(deliver: () => void): void {
    if (this.#stalls > 0) this.#delayed.push(deliver);
    else deliver();
  }

  stall(forMs: number): void {
    this.#stalls += 1;
    setTimeout(() => {
      if (--this.#stalls === 0) for (const deliver of this.#delayed.splice(0)) deliver();
    }, forMs);
  }
}

/** The client's end of a connection. What it has sent still arrives after it was destroyed. */
export class Link extends Duplex {
  /** Without the event `connect`, a silent server causes no attempt with HTTP/2, in real time. */
  readonly connecting = true;
  readonly requests = new Direction();
  readonly responses = new Direction();
  readonly #server: Duplex;

  constructor(server: Duplex) {
    super();
    this.#server = server;
    server.on('data', (bytes) => this.responses.pass(() => this.destroyed || this.push(bytes)));
    server.on('error', () => undefined).on('close', () => this.responses.pass(() => this.destroy()));
  }

  override _read(): void {
    // The responses are pushed as they arrive.
  }

  override _write(bytes: Buffer, _: unknown, done: () => void): void {
    const copy = Buffer.from(bytes);
    this.requests.pass(() => this.#server.writable && this.#server.write(copy));
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // A server drops the requests that it reads together with the end of their connection.
    this.requests.pass(() => setTimeout(() => this.#server.destroy(), 100));
    done(error);
  }
}

export class FaultyLinks {
  readonly #links: Link[] = [];
  #outageEndMs = 0;

  get open(): Link[] {
    return this.#links.filter((link) => !link.destroyed);
  }

  get isAnyStalled(): boolean {
    return this.open.some(({ requests, responses }) => requests.isStalled || responses.isStalled);
  }

  /** Returns the client's end of a new connection. */
  add(server: Duplex): Link {
    const link = new Link(server);
    this.#links.push(link);
    const leftMs = this.#outageEndMs - performance.now();
    if (leftMs > 0) link.requests.stall(leftMs);
    return link;
  }

  /** Stalls the requests of all connections, also of new ones. */
  beginOutage(forMs: number): void {
    this.#outageEndMs = Math.max(this.#outageEndMs, performance.now() + forMs);
    for (const link of this.open) link.requests.stall(forMs);
  }
}
