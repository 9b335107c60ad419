import { hasForgotten, type RecoveredLog, type ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import type { Mismatch, ServerInfo } from './find-mismatch.js';
import type { ClusterIdentityOptions } from './identity-options.js';
import { LogThrottle } from './log-throttle.js';
import { hasData, isFresh } from './recovered-log.js';

/** How long to wait before asking again whether a serving peer still has different limits. */
const QUERY_AGAIN_MS = 1_000;

type Responses = ReadonlyMap<ServerId, HandshakeInfo>;

/** What `StartupCheck` needs from `ClusterIdentity`. */
interface Identity {
  readonly mismatchWith: (theirs: ServerInfo) => Mismatch | undefined;
  /** Set once a lasting mismatch means that this server must exit. */
  readonly fatalError: () => Error | undefined;
}

/** Queries the peers before this server first votes, to find out whether it is safe to do so. */
export class StartupCheck {
  readonly #options: ClusterIdentityOptions;
  readonly #identity: Identity;
  readonly #throttle = new LogThrottle();
  #waitsFor: string | undefined;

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
    const { options, queryPeers } = this.#options;
    let hasWaited = false;
    for (;;) {
      const responses = await queryPeers(options.timing.electionTimeoutMs);
      const error = this.#identity.fatalError();
      if (error !== undefined) throw error;
      if (this.#hasOtherLimits(responses)) {
        await new Promise((resolve) => setTimeout(resolve, QUERY_AGAIN_MS));
      } else if (!hasData(found) && (await this.#waitForData(responses, hasWaited))) {
        hasWaited = [...responses.values()].every(({ logRecovered }) => logRecovered);
      } else {
        this.#waitsFor = undefined;
        return this.#findOutdatedCopy(found, dataIncarnation, responses);
      }
    }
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
   * Whether a serving peer has different limits. This server must then stay out of elections,
   * because peers with release 0.1 do not compare limits and would accept it. It exits if the
   * mismatch lasts.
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
  #findOutdatedCopy(found: RecoveredLog, dataIncarnation: string, responses: Responses): string | undefined {
    const { logger, options } = this.#options;
    const { acceptedEpoch } = found.hardState;
    if (found.damage !== undefined || isFresh(found)) return undefined;
    for (const [id, theirs] of responses) {
      const { remembered } = theirs;
      if (remembered === undefined || remembered.dataIncarnation < dataIncarnation) continue;
      // A peer from another cluster remembers a different server that has the same id.
      if (this.#identity.mismatchWith({ ...theirs, id }) !== undefined) continue;
      if (!hasForgotten({ acceptedEpoch, lastZxid: found.lastZxid }, remembered)) continue;
      const reason = `server ${id} has seen this server acknowledge more than its data directory holds: ${options.dataFolder} is an older copy`;
      const message = `${reason}. This server does not vote until a leader has repaired it`;
      logger.error({ event: 'older_copy', peer: id }, message);
      return reason;
    }
    return undefined;
  }
}
