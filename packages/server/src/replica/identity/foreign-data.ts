import type { ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import { PeerError } from '../../peer/peer-error.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { ClusterIdentity } from './cluster-identity.ts';
import { abandonedRestoreAdvice, describeUuid, isRestoreFinished } from './find-mismatch.ts';

/** Its value is this directory's cluster UUID and that of the restored cluster. */
const SUPERSEDED = 'superseded';
/** Its value is this directory's cluster UUID. */
const ABANDONED = 'abandoned';

type Identity = Pick<ClusterIdentity, 'history' | 'parent' | 'status'>;

/**
 * Keeps a server from serving data that a handshake has shown not to be the cluster's.
 *
 * - A peer has finished a restore from this server's cluster. The old servers must not grant locks
 *   beside the restored ones, even if they have a quorum. This server then refuses all peers and
 *   clients for as long as it has this data. It keeps running, so that it can pass the proof on to
 *   old servers that reach no restored one.
 * - This server's restore is unfinished, and the original cluster serves. That cluster has writes
 *   and locks from after the restore's wait, so the restore must never finish.
 * - This server has no leader, and a member that serves has other data. A stale DNS record can
 *   cause that too, so it ends with the mismatch.
 */
export class ForeignData {
  readonly #core: ReplicaCore;
  readonly #identity: Identity;
  readonly #view: ClusterView;
  readonly #mismatches = new Map<ServerId, string>();
  #superseded: { readonly by: string; readonly refusal: PeerError } | undefined;
  #abandonedReason: string | undefined;

  constructor(core: ReplicaCore, identity: Identity, view: ClusterView) {
    this.#core = core;
    this.#identity = identity;
    this.#view = view;
    core.node.onStatus(({ serving }) => {
      if (!serving || (this.#mismatches.size === 0 && this.#abandonedReason === undefined)) return;
      this.#mismatches.clear();
      this.#withhold();
    });
  }

  /** Whether this server must not promote the other members of its restore. */
  get isRestoreAbandoned(): boolean {
    return this.#abandonedReason !== undefined && this.#core.membership.isRestoring;
  }

  /** The fields that a superseded server changes in its handshake info. */
  get localInfo(): Partial<HandshakeInfo> {
    return this.#superseded === undefined ? {} : { supersededBy: this.#superseded.by, serving: false };
  }

  /** Loads the proof of an earlier run. Call it after the UUID is loaded, and before any vote. */
  recall(): void {
    const [history, by] = this.#core.logStore.notes?.get(SUPERSEDED)?.split(' ') ?? [];
    if (by !== undefined && history === this.#identity.history) this.#supersede(by, 'the data directory');
    const abandoned = this.#core.logStore.notes?.get(ABANDONED);
    if (abandoned !== undefined && abandoned === this.#identity.history) this.#abandon('the data directory');
  }

  /** Takes the result of comparing a peer's handshake info, and returns the final one. */
  onPeerInfo(from: ServerId, theirs: HandshakeInfo, isOutgoing: boolean, refusal?: PeerError): PeerError | undefined {
    const { transport, membership } = this.#core;
    const { history, status } = this.#identity;
    if (history !== undefined && (isOutgoing || transport.admits(from, theirs)))
      this.#checkRestore(history, from, theirs);
    if (isOutgoing && theirs.logRecovered) {
      const isOther = refusal?.code === 'OTHER_HISTORY' || refusal?.code === 'TWO_HISTORIES';
      if (!isOther) this.#mismatches.delete(from);
      else if (theirs.serving && theirs.members.includes(membership.selfId) && status?.serving !== true)
        this.#mismatches.set(from, refusal.message);
      this.#withhold();
    }
    return refusal ?? this.#superseded?.refusal;
  }

  #checkRestore(history: string, from: ServerId, theirs: HandshakeInfo): void {
    const source = `server ${from} at ${theirs.address}`;
    const isSuccessor = theirs.parent === history && isRestoreFinished(theirs);
    const by = theirs.history === history ? theirs.supersededBy : isSuccessor ? theirs.history : undefined;
    if (by !== undefined && this.#superseded === undefined) {
      this.#supersede(by, source);
      this.#store(SUPERSEDED, `${history} ${by}`);
    }
    const isParent = theirs.history !== undefined && theirs.history === this.#identity.parent;
    if (isParent && theirs.serving && this.#abandon(source)) this.#store(ABANDONED, history);
  }

  /**
   * If the disk is full, the proof still applies in memory. The log store reports other failures.
   */
  #store(key: string, value: string): void {
    void this.#core.logStore.note?.({ [key]: value }).catch(() => undefined);
  }

  /** Returns false if that was done before, or if this server has no restore to finish. */
  #abandon(source: string): boolean {
    const { isRestoring, voters, selfId } = this.#core.membership;
    if (this.#abandonedReason !== undefined || !isRestoring || !voters.includes(selfId)) return false;
    this.#abandonedReason = `server ${selfId} does not finish its restore: ${source} shows that the original cluster has served since. ${abandonedRestoreAdvice(selfId)}`;
    this.#core.logger.error({ event: 'restore_abandoned' }, this.#abandonedReason);
    this.#withhold();
    return true;
  }

  #supersede(by: string, source: string): void {
    if (this.#superseded !== undefined) return;
    const { membership, transport, logger } = this.#core;
    const message = `server ${membership.selfId} no longer serves: ${source} shows that a restore has replaced its cluster by ${describeUuid(by)}. Keep its data directory, since each cluster may have acknowledged writes that the other lacks. To continue with the restored data, move the directory away and start the server with initialClusterState "existing". To continue with this data instead, stop all servers and run "zkl-server restore" with this directory`;
    this.#superseded = { by, refusal: new PeerError('OTHER_HISTORY', message) };
    logger.error({ event: 'superseded', history: by }, message);
    for (const peer of membership.peers) transport.disconnect(peer, this.#superseded.refusal);
    this.#withhold();
  }

  /**
   * A server that has served keeps reporting its UUID, so that its clients stay with their data.
   */
  #withhold(): void {
    const [mismatch] = this.#mismatches.values();
    const permanent = this.isRestoreAbandoned ? this.#abandonedReason : this.#superseded?.refusal.message;
    this.#view.withhold('foreign', permanent ?? (this.#view.hasServed ? undefined : mismatch));
    this.#view.withhold('mismatch', mismatch);
  }
}
