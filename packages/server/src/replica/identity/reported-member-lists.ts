import { compareZxid, ZXID_ZERO, type ServerId, type Zxid } from '@zkl/consensus';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';
import type { Membership } from '../membership.ts';

/** Tracks the latest logged member list that this server or a peer of its cluster has. */
export class ReportedLists {
  readonly #membership: Membership;
  #reported: { readonly zxid: Zxid; readonly ids: readonly ServerId[] } | undefined;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  onPeerInfo({ membersZxid: zxid, members: ids }: HandshakeInfo): void {
    if (zxid !== undefined && compareZxid(zxid, this.#reported?.zxid ?? ZXID_ZERO) > 0) this.#reported = { zxid, ids };
  }

  /** Whether any log is known to have a member list. */
  get exists(): boolean {
    return this.#membership.zxid !== undefined || this.#reported !== undefined;
  }

  /** The other members according to the latest list. */
  get peers(): readonly ServerId[] {
    const ids = this.isBehind() ? this.#reported?.ids : undefined;
    return ids?.filter((id) => id !== this.#membership.selfId) ?? this.#membership.peers;
  }

  /**
   * Whether a peer has a later list than this server.
   *
   * @param applied - A reported list that this server lacks at this zxid was never committed.
   */
  isBehind(applied = ZXID_ZERO): boolean {
    const reported = this.#reported?.zxid ?? ZXID_ZERO;
    return [this.#membership.zxid ?? ZXID_ZERO, applied].every((own) => compareZxid(reported, own) > 0);
  }
}
