import type { Zxid } from '@zkl/consensus';
import type { Client } from '../client-limits/per-owner-accounting.ts';
import { SessionMap } from './session-map.ts';

/** The client of a session's stream: `SessionClient` in the proto. */
export interface SessionClient {
  readonly name: string;
  readonly caller: string;
  readonly address: string;
  readonly protocol: string;
  readonly attachment: number;
  readonly isLease?: boolean;
  readonly reportsWaits?: boolean;
}

const NAME_LENGTH_MAX = 128;

/**
 * The client that last attached each session to this server. An entry outlives its stream, because
 * the lock holder that an operator looks for is often the one that has disconnected.
 */
export class SessionClients {
  readonly #entries = new SessionMap<SessionClient & { readonly session: Zxid }>();
  readonly #exists: (session: Zxid) => boolean;
  #sweep: Iterator<{ readonly session: Zxid }, unknown> = this.#entries.values();

  constructor(exists: (session: Zxid) => boolean) {
    this.#exists = exists;
  }

  get(session: Zxid): SessionClient | undefined {
    return this.#entries.get(session);
  }

  /** Records who opened a session, because it may never have a stream. */
  onOpened(session: Zxid, { owner, permit }: Client): void {
    const [caller, address] = [permit?.callerName ?? '', permit?.origin.address ?? owner.address];
    const protocol = permit?.origin.isZooKeeper === true ? 'zookeeper' : 'zkl';
    if (this.get(session) === undefined) this.set(session, { name: '', caller, address, protocol, attachment: 0 });
  }

  /** Records that a session which this server has opened is a lease of `LockService`. */
  onLease(session: Zxid): void {
    const client = this.#entries.get(session);
    if (client !== undefined) this.#entries.set(session, { ...client, isLease: true });
  }

  set(session: Zxid, client: SessionClient): void {
    // Checking two old entries for each new one removes those of ended sessions without a timer.
    for (let checks = 0; checks < 2; checks++) {
      const next = this.#sweep.next();
      if (next.done === true) this.#sweep = this.#entries.values();
      else if (!this.#exists(next.value.session)) this.#entries.delete(next.value.session);
    }
    // Copy the name: a slice would keep the whole string alive, and may split a surrogate pair.
    const name = Buffer.from(client.name.slice(0, NAME_LENGTH_MAX)).toString();
    this.#entries.set(session, { ...client, name, session });
  }
}
