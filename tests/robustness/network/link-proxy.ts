import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { resetConnection } from '@zkl/dev-tools/reset-connection';
import { Direction } from './direction.ts';
import type { Path } from './path.ts';

/**
 * A TCP proxy from one server, or from the clients, to a server. It injects the faults of both
 * paths.
 */
export class LinkProxy {
  /** The port of the real server, to which new connections are forwarded. */
  target = 0;
  readonly #there: Path;
  readonly #back: Path;
  readonly #server: Server;
  readonly #pairs = new Set<() => void>();
  /** The number of connections that `cut` has reset. */
  cuts = 0;

  private constructor(there: Path, back: Path) {
    this.#there = there;
    this.#back = back;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (inbound) => this.#join(inbound));
  }

  static async open(there: Path, back: Path): Promise<LinkProxy> {
    const proxy = new LinkProxy(there, back);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.once('error', reject);
      proxy.#server.listen(0, '127.0.0.1', resolve);
    });
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Resets all current connections, and discards the data in transit. */
  cut(): number {
    const count = this.#pairs.size;
    for (const end of this.#pairs) end();
    this.cuts += count;
    return count;
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #join(inbound: Socket): void {
    let outbound: Socket | undefined;
    const directions: Direction[] = [];
    let isReset = false;
    const end = (): void => {
      this.#pairs.delete(end);
      isReset = true;
      for (const direction of directions) direction.end();
      resetConnection(inbound);
      if (outbound !== undefined) resetConnection(outbound);
    };
    /**
     * Propagate a broken connection to the other end, but not while the path to that end is
     * blocked.
     */
    const onBroken = (back: Path): void => {
      if (isReset) return;
      if (!back.isBlocked) return end();
      const timer = setInterval(() => {
        if (!isReset && back.isBlocked) return;
        clearInterval(timer);
        if (!isReset) end();
      }, 20);
    };
    const open = (): Socket => {
      if (outbound !== undefined) return outbound;
      outbound = connect({ port: this.target, host: '127.0.0.1', noDelay: true, allowHalfOpen: true });
      outbound.on('error', () => onBroken(this.#back));
      outbound.on('close', () => onClosed());
      directions.push(new Direction(outbound, () => inbound, this.#back));
      return outbound;
    };
    const onClosed = (): void => {
      if (inbound.destroyed && (outbound === undefined || outbound.destroyed)) end();
    };
    this.#pairs.add(end);
    inbound.on('error', () => onBroken(this.#there));
    inbound.on('close', () => onClosed());
    directions.push(new Direction(inbound, open, this.#there));
  }
}
