import { compareZxid, ZXID_ZERO, type ServerId, type Zxid } from '@zkl/consensus';
import { isWildcard } from '../options/member-options.ts';
import { formatAddress, parseAddress, type MemberAddress } from '../options/parse-member-addresses.ts';
import type { PeerAddress } from './connection/dial.ts';
import { describeFormerOwner, isFormerOwner } from './reassigned-id.ts';
import type { HandshakeInfo } from './messages/handshake-info.ts';
import { PeerError } from './peer-error.ts';
import type { TcpPeerTransportOptions } from './transport-options.ts';

/**
 * Decides which servers may connect, and at which addresses a peer is dialled.
 *
 * A server dials the members of its latest member list. That list can be outdated, and messages
 * flow only when both sides have dialled, so a server also dials back a peer that it does not list
 * or that has a later list. This needs `acceptsNewMembers`: without a peer secret anybody passes
 * the handshake, so only the configured servers may connect, whatever the log says.
 */
export class KnownPeers {
  members: ReadonlyMap<ServerId, PeerAddress>;
  /** The zxid of `members`. Undefined while the log has no member list. */
  zxid: Zxid | undefined;
  readonly #options: TcpPeerTransportOptions;
  readonly #configured: ReadonlyMap<ServerId, PeerAddress>;
  /** The address and the zxid of the member list that each peer reported when it last connected. */
  readonly #reported = new Map<ServerId, { readonly address: PeerAddress; readonly zxid: Zxid | undefined }>();

  constructor(options: TcpPeerTransportOptions) {
    this.#options = options;
    this.members = options.members;
    this.#configured = options.configured ?? options.members;
  }

  /** The ids of the other members. */
  get peers(): ServerId[] {
    return [...this.members.keys()].filter((id) => id !== this.#options.id);
  }

  reach(address: MemberAddress): PeerAddress {
    return this.#options.reach?.(address) ?? address;
  }

  /** Whether an authenticated server may send member requests. */
  takesRequestsFrom(id: ServerId): boolean {
    return this.#options.acceptsNewMembers === true || (id !== this.#options.id && this.#configured.has(id));
  }

  /** Whether an authenticated server may become a peer. */
  admits(id: ServerId, info: HandshakeInfo): boolean {
    if (id === 0 || !this.takesRequestsFrom(id)) return false;
    if (this.#configured.has(id) || this.members.has(id)) return true;
    return this.zxid !== undefined || (info.membersZxid !== undefined && info.members.includes(this.#options.id));
  }

  /**
   * Refuses the former owner of an id, and an empty server at the configured address of a member
   * that has moved. Either would share that member's id, and the two could then vote for different
   * leaders.
   */
  refuseSecondOwner(id: ServerId, info: HandshakeInfo): PeerError | undefined {
    const [logged, configured] = [this.members.get(id), this.#configured.get(id)].map((at) => at && formatAddress(at));
    // An initial member may have another name for itself than the first logged list has.
    if (logged === undefined || (logged === configured && info.membersZxid === undefined)) return undefined;
    const isEmpty = info.logRecovered && info.empty;
    if (!isEmpty && isFormerOwner(info, logged, this.zxid))
      return new PeerError('DUPLICATE_SERVER', describeFormerOwner(id, logged, info.address));
    if (!isEmpty || logged === configured || info.address !== configured) return undefined;
    return new PeerError(
      'DUPLICATE_SERVER',
      `server ${id} has moved to ${logged}, so the empty server at ${configured} cannot have its id. If the server at ${logged} is gone permanently, run "zkl members remove ${id}", then restart the empty server`,
    );
  }

  /** Remembers the address of a peer whose connection was accepted. */
  onConnected(id: ServerId, info: HandshakeInfo): void {
    const address = this.#options.acceptsNewMembers === true ? dialable(info.address) : undefined;
    if (address !== undefined) this.#reported.set(id, { address: this.reach(address), zxid: info.membersZxid });
  }

  forget(id: ServerId): void {
    this.#reported.delete(id);
  }

  /**
   * The distinct addresses of a peer, best first. A member is not dialled at an address that it
   * merely reports, or any process could take over its id. The configured address lets an operator
   * correct addresses without a quorum.
   */
  addressesOf(id: ServerId): PeerAddress[] {
    const listed = this.members.get(id);
    const reported = this.#reported.get(id);
    const isBetter = listed === undefined || compareZxid(reported?.zxid ?? ZXID_ZERO, this.zxid ?? ZXID_ZERO) > 0;
    const all = [isBetter ? reported?.address : undefined, listed, this.#configured.get(id)];
    return [...new Map(all.filter((at) => at !== undefined).map((at) => [formatAddress(at), at])).values()];
  }
}

function dialable(text: string | undefined): MemberAddress | undefined {
  try {
    const address = parseAddress(text);
    return isWildcard(address.host) || address.port === 0 ? undefined : address;
  } catch {
    return undefined;
  }
}
