import type { ServerId } from '@zkl/consensus';
import type { Logger } from '../base/logging/logger.ts';
import type { MemberAddress } from '../options/parse-member-addresses.ts';
import type { PeerAddress } from './connection/dial.ts';
import type { HandshakeHooks } from './connection/handshake.ts';
import type { PeerLimits } from './peer-limits.ts';
import type { PeerSecurity } from './connection/peer-security.ts';

/** Options of a `TcpPeerTransport`. */
export interface TcpPeerTransportOptions {
  /** 0 for a joining server without an id, which can only send member requests. */
  readonly id: ServerId;
  /**
   * The cluster's configured name, at most 255 bytes of UTF-8. Peers with another name are refused.
   */
  readonly clusterId: string;
  /** The members, including this server, until `setMembers` replaces them. */
  readonly members: ReadonlyMap<ServerId, PeerAddress>;
  /** The servers in the option `members`. Default: `members`. */
  readonly configured?: ReadonlyMap<ServerId, PeerAddress> | undefined;
  /** Whether servers other than the configured ones may connect. Needs a secret. Default: false. */
  readonly acceptsNewMembers?: boolean | undefined;
  /** Adds the means to connect to an address that is in no member list. Default: plain TCP. */
  readonly reach?: ((address: MemberAddress) => PeerAddress) | undefined;
  /**
   * The secret shared by all servers. Without it, anyone who can reach the port can pose as a
   * member.
   */
  readonly secret: string | undefined;
  readonly security?: PeerSecurity | undefined;
  readonly logger: Logger;
  /** Overrides for timeouts and size limits. `PEER_LIMITS` has the defaults. */
  readonly limits?: PeerLimits | undefined;
  /** Supplies and checks the handshake info. Default: every authenticated member is accepted. */
  readonly hooks?: HandshakeHooks | undefined;
  /** The bytes of znode data that this server can hold, sent to each peer. Default: unlimited. */
  readonly dataBytesMax?: (() => number) | undefined;
}
