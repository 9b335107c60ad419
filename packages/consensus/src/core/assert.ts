import { formatZxid, type Zxid } from './zxid.ts';

/**
 * A protocol invariant was violated. Continuing could lose data, so the server must stop. The
 * consensus code never recovers from it.
 */
export class ConsensusFault extends Error {
  override readonly name = 'ConsensusFault';
  readonly code = 'CONSENSUS_FAULT';
}

/**
 * The leader asked this server to truncate committed blocks. The servers that elected it must have
 * lost those blocks, because a data directory was wiped or replaced with an older copy.
 */
export class CommittedLost extends ConsensusFault {
  /** The last zxid that this server's log shares with the leader's. */
  readonly kept: Zxid;
  readonly committed: Zxid;

  constructor(kept: Zxid, committed: Zxid) {
    super(`asked to cut the log at ${formatZxid(kept)}, before what is committed (${formatZxid(committed)})`);
    this.kept = kept;
    this.committed = committed;
  }
}

/** Throws a `ConsensusFault` if the condition is false. Assertions stay enabled in production. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new ConsensusFault(message);
}

export function assertNever(value: never, what: string): never {
  throw new ConsensusFault(`unexpected ${what}: ${JSON.stringify(value)}`);
}
