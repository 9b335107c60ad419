import { CommandReader, readUtf8, type Zxid } from '@zkl/wire';
import { SessionMap } from '../session/session-map.ts';

/** The average number of sessions that one check may look up. */
const LOOKUPS_PER_CHECK = 256;

/**
 * Keeps one caller from using up the data reserve through many sessions. It counts the ephemeral
 * znodes of those sessions that have used the reserve under this leader. A write names its caller
 * only under an enforced policy, and not from a ZooKeeper client. Other sessions count alone.
 */
export class ReserveShares {
  readonly #ephemeralsOf: (session: Zxid) => number | undefined;
  readonly #reader = new CommandReader();
  /** `znodes` is the last count, plus the writes since. `checks` are those since that count. */
  readonly #callers = new Map<string, { readonly sessions: SessionMap<Zxid>; znodes: number; checks: number }>();

  /** @param ephemeralsOf - Returns undefined for a session that has ended. */
  constructor(ephemeralsOf: (session: Zxid) => number | undefined) {
    this.#ephemeralsOf = ephemeralsOf;
  }

  /** Charges a write, unless its session or its caller has more than `znodesMax` already. */
  take(operation: Uint8Array, session: Zxid, znodesMax: number): boolean {
    if ((this.#ephemeralsOf(session) ?? 0) > znodesMax) return false;
    const reader = this.#reader;
    if (!reader.read(operation, 0, operation.length) || reader.callerLength <= 0) return true;
    const caller = readUtf8(operation, reader.callerStart, reader.callerStart + reader.callerLength);
    const share = this.#callers.get(caller) ?? { sessions: new SessionMap<Zxid>(), znodes: 0, checks: 0 };
    this.#callers.set(caller, share);
    if (share.znodes > znodesMax && ++share.checks * LOOKUPS_PER_CHECK >= share.sessions.size) {
      share.znodes = share.checks = 0;
      for (const id of share.sessions.values()) {
        const ephemerals = this.#ephemeralsOf(id);
        if (ephemerals === undefined) share.sessions.delete(id);
        share.znodes += ephemerals ?? 0;
      }
    }
    if (share.znodes > znodesMax) return false;
    share.sessions.set(session, session);
    share.znodes += 1;
    return true;
  }
}
