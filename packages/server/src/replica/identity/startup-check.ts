import { hasForgotten, type RecoveredLog, type ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import type { Mismatch, ServerInfo } from './find-mismatch.ts';
import type { ClusterIdentityOptions } from './identity-options.ts';
import { LogThrottle } from './log-throttle.ts';
import { hasData, isFresh } from './recovered-log-checks.ts';
import type { ReportedLists } from './reported-member-lists.ts';

/** How long to wait before asking again whether a serving peer still has different limits. */
const QUERY_AGAIN_MS = 1_000;
/** The wait for incoming handshakes checks this many times whether it can end early. */
const WAIT_STEPS = 20;

type Responses = ReadonlyMap<ServerId, HandshakeInfo>;

/** What `StartupCheck` needs from `ClusterIdentity`. */
interface Identity {
  readonly lists: ReportedLists;
  readonly mismatchWith: (theirs: ServerInfo) => Mismatch | undefined;
  /** Set once a lasting mismatch means that this server must exit. */
  readonly fatalError: () => Error | undefined;
}

/**
 * Queries the peers before this server first votes, to find out whether it is safe to do so.
 *
 * Once members can change, the directory may not name the servers that know better: an older copy
 * lacks the leader that joined later, and a lost disk leaves only the configured members. Those
 * servers dial this one, so their handshakes count too.
 */
export class StartupCheck {
  readonly #options: ClusterIdentityOptions;
  readonly #identity: Identity;
  readonly #throttle = new LogThrottle();
  #waitsFor: string | undefined;
  /**
   * The directory as it was at the start. Undefined if it cannot be an older copy, or is repaired.
   */
  #found: { readonly log: RecoveredLog; readonly dataIncarnation: string } | undefined;
  /** The peers that have completed a handshake in this run. */
  readonly #seen = new Set<ServerId>();
  #outdated: string | undefined;
  #isVoting = false;

  constructor(options: ClusterIdentityOptions, identity: Identity) {
    this.#options = options;
    this.#identity = identity;
  }

  /** Why the start is delayed, or undefined if it is not. */
  get waitsFor(): string | undefined {
    return this.#waitsFor;
  }

  /** Resolves when the start may continue, with a reason if the directory is an outdated copy. */
  async run(found: RecoveredLog, dataIncarnation: string): Promise<string | undefined> {
    const { options, transport } = this.#options;
    if (found.damage === undefined && !isFresh(found)) this.#found = { log: found, dataIncarnation };
    let hasWaited = false;
    for (;;) {
      const responses = await transport.queryPeers(options.timing.electionTimeoutMs);
      const error = this.#identity.fatalError();
      if (error !== undefined) throw error;
      if (this.#hasOtherLimits(responses)) {
        await new Promise((resolve) => setTimeout(resolve, QUERY_AGAIN_MS));
      } else if (!hasData(found) && (await this.#waitForData(responses, hasWaited))) {
        hasWaited = [...responses.values()].every(({ logRecovered }) => logRecovered);
      } else {
        this.#waitsFor = undefined;
        for (const [id, theirs] of responses) {
          // A peer from another cluster remembers a different server that has the same id.
          if (this.#identity.mismatchWith({ ...theirs, id }) === undefined) this.onPeerInfo({ ...theirs, id });
        }
        await this.#waitForHandshakes(found);
        this.#isVoting = true;
        return this.#outdated;
      }
    }
  }

  /**
   * Called for a handshake with a peer of this cluster. Only the first one of a run is evidence,
   * because afterwards the peer also remembers what this server has acknowledged since its start.
   */
  onPeerInfo(theirs: ServerInfo): void {
    if (!theirs.logRecovered || this.#seen.has(theirs.id)) return;
    this.#seen.add(theirs.id);
    // Without a member list in any log, the query has already asked everybody.
    if (this.#outdated !== undefined || (this.#isVoting && !this.#identity.lists.exists)) return;
    const reason = (this.#outdated = this.#findOutdatedCopy(theirs));
    if (reason !== undefined && this.#isVoting) this.#options.resync({ reason, setAside: false, damage: reason });
  }

  /** Called when this server has caught up with a leader, so its directory lacks nothing. */
  onCaughtUp(): void {
    this.#found = undefined;
  }

  /** Gives running servers the time to dial this one again, if they may know more than it does. */
  async #waitForHandshakes(found: RecoveredLog): Promise<void> {
    const { options, transport } = this.#options;
    const stepMs = Math.max(options.timing.electionTimeoutMs, 2 * transport.redialMaxMs) / WAIT_STEPS;
    for (let step = 0; step < WAIT_STEPS && this.#lacksEvidence(found); step++) {
      await new Promise((resolve) => setTimeout(resolve, stepMs));
    }
  }

  #lacksEvidence(found: RecoveredLog): boolean {
    const { options, membership } = this.#options;
    const { lists } = this.#identity;
    // An only voter that has lost data may be the server from which a cluster has grown.
    const mayHaveGrown = options.acceptsNewMembers && membership.voters.join() === String(membership.selfId);
    if (found.damage !== undefined) return mayHaveGrown && !lists.isBehind();
    const decidesByPeers = options.initialClusterState === 'auto' || options.initialClusterState === 'unanimous';
    if (!lists.exists) return mayHaveGrown && !hasData(found) && decidesByPeers;
    if (this.#found === undefined || this.#outdated !== undefined) return false;
    if (lists.isBehind()) return lists.peers.some((id) => !this.#seen.has(id));
    return this.#seen.size === 0;
  }

  /**
   * Makes an empty server wait for a peer that has data but is not serving yet. Otherwise two
   * servers with new disks could bootstrap an empty cluster while the third is still recovering a
   * long log. Resolves with whether the peers must be queried again.
   */
  async #waitForData(responses: Responses, hasWaited: boolean): Promise<boolean> {
    const { logger, options } = this.#options;
    const recovering = [...responses].filter(([, { logRecovered }]) => !logRecovered).map(([id]) => id);
    const isDataIdle = [...responses.values()].some(({ empty, serving }) => !empty && !serving);
    if (recovering.length === 0 && (hasWaited || !isDataIdle)) return false;
    if (recovering.length > 0) {
      const message = `this server has no data, and is waiting until server ${recovering.join(', ')} has loaded its data`;
      this.#waitsFor = message;
      if (this.#throttle.isDue(message)) logger.info({ event: 'waits_for_data', peers: recovering }, message);
    }
    // A peer that has just recovered its log runs this check too before it joins an election.
    await new Promise((resolve) => setTimeout(resolve, 2 * options.timing.electionTimeoutMs));
    return true;
  }

  /**
   * Whether a serving peer has different limits. This server must then stay out of elections. It
   * exits if the mismatch lasts.
   */
  #hasOtherLimits(responses: Responses): boolean {
    const { logger, options } = this.#options;
    return [...responses].some(([id, theirs]) => {
      if (!theirs.serving || !theirs.members.includes(options.serverId)) return false;
      const mismatch = this.#identity.mismatchWith({ ...theirs, id });
      if (mismatch?.code !== 'LIMITS_DIFFER') return false;
      this.#waitsFor = mismatch.message;
      if (this.#throttle.isDue(mismatch.message)) logger.error({ event: 'limits_differ', peer: id }, mismatch.message);
      return true;
    });
  }

  /**
   * Returns a reason if a peer has seen this server acknowledge more than its directory holds. A
   * record about an earlier data incarnation no longer applies. A record about a later one does:
   * it shows that this directory is a copy from before a disk was replaced.
   */
  #findOutdatedCopy({ id, remembered }: ServerInfo): string | undefined {
    if (this.#found === undefined || remembered === undefined) return undefined;
    const { logger, options } = this.#options;
    const { log, dataIncarnation } = this.#found;
    if (remembered.dataIncarnation < dataIncarnation) return undefined;
    if (!hasForgotten({ acceptedEpoch: log.hardState.acceptedEpoch, lastZxid: log.lastZxid }, remembered))
      return undefined;
    const reason = `server ${id} has seen this server acknowledge more than its data directory holds: ${options.dataFolder} is an older copy`;
    logger.error(
      { event: 'older_copy', peer: id },
      `${reason}. This server does not vote until a leader has repaired it. Never put back a copy of a data directory or volume`,
    );
    return reason;
  }
}
