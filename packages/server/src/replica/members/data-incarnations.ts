import { compareZxid, ZXID_ZERO, type Member, type ServerId } from '@zkl/consensus';
import { LEVEL_OF_CHECKPOINTS } from '@zkl/wire';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import { PeerError } from '../../peer/peer-error.ts';
import type { ClusterIdentity } from '../identity/cluster-identity.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { ResyncOptions } from '../resync.ts';

/** How often the leader checks whether it must record an incarnation. */
const CHECK_EVERY_MS = 100;

/** What `DataIncarnations` needs from the rest of the server. */
export interface DataIncarnationsDependencies extends ReplicaCore {
  readonly identity: Pick<ClusterIdentity, 'localInfo'>;
  /** Logs the member list again, which passes it through `stamp`. Never rejects. */
  readonly relog: () => Promise<unknown>;
  readonly resync: (options: ResyncOptions) => void;
}

/**
 * Whether the member list of `judge` gives the id of `server` to another data directory. A list
 * proves nothing about a server that is ahead of it: it is outdated, or was never committed.
 */
export function isReplaced(server: HandshakeInfo, judge: HandshakeInfo): boolean {
  if (!server.logRecovered || server.isRecovering === true || judge.listedIncarnation === undefined) return false;
  const hasLaterList = compareZxid(server.membersZxid ?? ZXID_ZERO, judge.membersZxid ?? ZXID_ZERO) > 0;
  return (
    server.dataIncarnation !== judge.listedIncarnation && !hasLaterList && server.currentEpoch <= judge.currentEpoch
  );
}

/**
 * Ties each id to one data directory, since two could give the same vote to different leaders.
 *
 * A directory that replaces another one does not count until the other voters have committed a
 * member list with its incarnation. Every quorum that includes the old directory then includes a
 * server with that list, which refuses it.
 */
export class DataIncarnations {
  readonly #dependencies: DataIncarnationsDependencies;
  /** The incarnation that the member list had for each peer at the last status. */
  #listed = new Map<ServerId, string | undefined>();
  #timer: NodeJS.Timeout | undefined;
  #relogging: Promise<unknown> | undefined;

  constructor(dependencies: DataIncarnationsDependencies) {
    this.#dependencies = dependencies;
  }

  begin(): void {
    this.#timer ??= setInterval(() => {
      if (this.#relogging !== undefined || !this.#isRecordDue) return;
      this.#relogging = this.#dependencies.relog().finally(() => (this.#relogging = undefined));
    }, CHECK_EVERY_MS);
  }

  end(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** This server's handshake info for a peer. */
  localInfo(to: ServerId, isQuery = false): HandshakeInfo {
    const { identity, membership, node, options } = this.#dependencies;
    const isRecovering = node.status.standing !== 'voter' || options.initialClusterState === 'always';
    return { ...identity.localInfo(to, isQuery), isRecovering, listedIncarnation: membership.entryOf(to)?.incarnation };
  }

  /** The reason to refuse a peer whose data directory has been replaced. */
  refusalOf(id: ServerId, theirs: HandshakeInfo): PeerError | undefined {
    if (!isReplaced(theirs, this.localInfo(id))) return undefined;
    const message = `another data directory has replaced that of server ${id} at ${theirs.address}, so that server cannot have its id. Stop it, or start it with an empty data directory and without an id`;
    return new PeerError('DUPLICATE_SERVER', message);
  }

  /**
   * Called for a handshake with a peer of this cluster. A replaced directory that runs at its
   * former address becomes a recovering member, so that an operator can put an old disk back.
   */
  onPeerInfo(from: ServerId, theirs: HandshakeInfo): PeerError | undefined {
    const { options, logger, resync } = this.#dependencies;
    const own = this.localInfo(from);
    if (!isReplaced(own, theirs)) return this.refusalOf(from, theirs);
    const reason = `server ${from} lists another data directory for this server: ${options.dataFolder} has been replaced`;
    if (own.address.toLowerCase() === own.listedAddress.toLowerCase()) {
      logger.error(
        { event: 'older_copy', peer: from },
        `${reason}. It does not vote until a leader has repaired it. Never put back a copy of a data directory or volume`,
      );
      resync({ reason, setAside: false, damage: reason });
    }
    return new PeerError('DUPLICATE_SERVER', reason);
  }

  /** Checks the open connections again, which a hung process keeps. Call it with each status. */
  onStatus(): void {
    const { membership, transport } = this.#dependencies;
    const before = this.#listed;
    this.#listed = new Map(membership.currentList.members.map(({ id, incarnation }) => [id, incarnation]));
    for (const [id, incarnation] of this.#listed) {
      const info = incarnation === undefined ? undefined : transport.infoOf(id);
      // A peer that was recovering at its handshake may have been admitted and replaced since.
      const why = info && this.refusalOf(id, incarnation === before.get(id) ? info : { ...info, isRecovering: false });
      if (why !== undefined) transport.disconnect(id, why);
    }
  }

  /** Whether a recovering member may count. A new observer is recorded only with its promotion. */
  mayAdmit(id: ServerId): boolean {
    const { membership, transport, state, logStore } = this.#dependencies;
    // A new leader that is prepared for the level may not have applied its raise yet.
    if (state.rules.level < LEVEL_OF_CHECKPOINTS)
      return this.#timer !== undefined || (logStore.format ?? 1) <= LEVEL_OF_CHECKPOINTS;
    const listed = membership.entryOf(id)?.incarnation;
    if (listed === undefined) return membership.isRestoring || !membership.voters.includes(id);
    const committed = membership.committedList.members.find((member) => member.id === id)?.incarnation;
    return listed === committed && listed === transport.infoOf(id)?.dataIncarnation;
  }

  /** Adds the incarnations to a member list that the leader is about to log. */
  stamp(members: readonly Member[]): readonly Member[] {
    if (this.#dependencies.state.rules.level < LEVEL_OF_CHECKPOINTS) return members;
    return members.map((member) => ({ ...member, incarnation: this.#holderOf(member.id) }));
  }

  /** A connected member replaces the listed incarnation only if it is recovering, or the leader. */
  #holderOf(id: ServerId): string | undefined {
    const { membership, transport } = this.#dependencies;
    if (id === membership.selfId) return this.localInfo(id).dataIncarnation;
    const [listed, info] = [membership.entryOf(id)?.incarnation, transport.infoOf(id)];
    return ((listed === undefined || info?.isRecovering === true) && info?.dataIncarnation) || listed;
  }

  /** A cluster in which no directory is replaced logs no list for this. */
  get #isRecordDue(): boolean {
    const { membership, node, state } = this.#dependencies;
    if (state.rules.level < LEVEL_OF_CHECKPOINTS || membership.isRestoring) return false;
    const waiting = node.status.peers.filter(({ id, synced, counts }) => synced && !counts && !this.mayAdmit(id));
    return membership.currentList.members.some(
      ({ id, incarnation }) =>
        (incarnation !== undefined || waiting.some((peer) => peer.id === id)) && incarnation !== this.#holderOf(id),
    );
  }
}
