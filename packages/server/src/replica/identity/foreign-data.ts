import type { ServerId } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { PeerError } from '../../peer/peer-error.js';
import type { ClusterView } from '../cluster-view.js';
import type { ReplicaCore } from '../replica-core.js';
import type { ClusterIdentity } from './cluster-identity.js';
import { describeUuid } from './find-mismatch.js';

/** Its value is this directory's cluster UUID and that of the restored cluster. */
const SUPERSEDED = 'superseded';

/**
 * Keeps a server from serving data that a handshake has shown not to be the cluster's.
 *
 * - A peer was restored from this server's cluster. The old servers must not grant locks beside the
 *   restored ones, even if they have a quorum. This server then refuses all peers and clients for
 *   as long as it has this data. It keeps running, so that it can pass the proof on to old servers
 *   that reach no restored one.
 * - This server has no leader, and a member that serves has other data. A stale DNS record can
 *   cause that too, so it ends with the mismatch.
 */
export class ForeignData {
  readonly #core: ReplicaCore;
  readonly #identity: Pick<ClusterIdentity, 'history' | 'status'>;
  readonly #view: ClusterView;
  readonly #mismatches = new Map<ServerId, string>();
  #superseded: { readonly by: string; readonly refusal: PeerError } | undefined;

  constructor(core: ReplicaCore, identity: Pick<ClusterIdentity, 'history' | 'status'>, view: ClusterView) {
    this.#core = core;
    this.#identity = identity;
    this.#view = view;
    core.node.onStatus(({ serving }) => {
      if (!serving || this.#mismatches.size === 0) return;
      this.#mismatches.clear();
      this.#withhold();
    });
  }

  /** The fields that a superseded server changes in its handshake info. */
  get localInfo(): Partial<HandshakeInfo> {
    return this.#superseded === undefined ? {} : { supersededBy: this.#superseded.by, serving: false };
  }

  /** Loads the proof of an earlier run. Call it after the UUID is loaded, and before any vote. */
  recall(): void {
    const [history, by] = this.#core.logStore.notes?.get(SUPERSEDED)?.split(' ') ?? [];
    if (by !== undefined && history === this.#identity.history) this.#supersede(by, 'the data directory');
  }

  /** Takes the result of comparing a peer's handshake info, and returns the final one. */
  onPeerInfo(from: ServerId, theirs: HandshakeInfo, isOutgoing: boolean, refusal?: PeerError): PeerError | undefined {
    const { transport, logStore, membership } = this.#core;
    const { history, status } = this.#identity;
    if (history === undefined) return refusal;
    const by =
      theirs.history === history ? theirs.supersededBy : theirs.parent === history ? theirs.history : undefined;
    if (by !== undefined && this.#superseded === undefined && (isOutgoing || transport.admits(from, theirs))) {
      this.#supersede(by, `server ${from} at ${theirs.address}`);
      // If the disk is full, this still applies in memory. The log store reports other failures.
      void logStore.note?.({ [SUPERSEDED]: `${history} ${by}` }).catch(() => undefined);
    }
    if (isOutgoing && theirs.logRecovered) {
      const isOther = refusal?.code === 'OTHER_HISTORY' || refusal?.code === 'TWO_HISTORIES';
      if (!isOther) this.#mismatches.delete(from);
      else if (theirs.serving && theirs.members.includes(membership.selfId) && status?.serving !== true)
        this.#mismatches.set(from, refusal.message);
      this.#withhold();
    }
    return refusal ?? this.#superseded?.refusal;
  }

  #supersede(by: string, source: string): void {
    if (this.#superseded !== undefined) return;
    const { membership, transport, logger } = this.#core;
    const message = `server ${membership.selfId} no longer serves: ${source} shows that a restore has replaced its cluster by ${describeUuid(by)}. Move its data directory away, and start it with initialClusterState "existing" to join the restored cluster. To continue with this data instead, stop all servers and run "zkl-server restore" with this directory`;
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
    this.#view.withhold('foreign', this.#superseded?.refusal.message ?? (this.#view.hasServed ? undefined : mismatch));
    this.#view.withhold('mismatch', mismatch);
  }
}
