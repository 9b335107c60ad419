import type { StateLimits } from '../limits.ts';

/**
 * The layout of a snapshot. Numbers are little-endian.
 *
 * A snapshot is a sequence of chunks of at most 256 KiB: a uint32 body length, a uint32 checksum of
 * the body, and the body. The concatenated bodies are the header, the records in any order, and the
 * end record. A record may span chunks. Znodes keep their slots, so a parent may follow its
 * children.
 *
 * ```
 * header    HEADER_BYTES (see SnapshotWriter). From format 4 on, RULES_BYTES follow:
 *           uint32 feature level; uint32 index of the plan in LEVEL_PLANS, plus 4 if there is a
 *           cluster UUID and 8 if it has a parent; 16 bytes UUID; 16 bytes parent UUID
 * node      1 byte RECORD_NODE; uint32 slot, parent's slot and name length; IMAGE_WORDS words of
 *           the row; the name; the value
 * special   1 byte RECORD_SPECIAL_NODE; like a node, with these after the row's words: uint32 mode
 *           and its two parameters (owner or TTL); uint32 bit mask of the quota's limits (-1 for
 *           no quota); a uint53 for each bit that is set
 * session   1 byte RECORD_SESSION; uint32 epoch and counter; SESSION_WORDS words with the timeout
 *           in milliseconds and the hash of the secret
 * client    1 byte RECORD_CLIENT; uint32 id length and reply count; CLIENT_WORDS words; the id;
 *           for each reply, a uint53 request id, a uint32 length and the encoded result
 * owned     from level 2 on: 1 byte RECORD_OWNED_CLIENT; 1 byte length and the name of the caller
 *           that owns the id; then like a client
 * attached  from level 4 on: 1 byte RECORD_ATTACHED_SESSION; like a session; uint32 attachment
 * acl       from level 4 on: 1 byte RECORD_ACL; uint32 length; the encoded ACL
 * node acl  from level 4 on: 1 byte RECORD_NODE_ACL; uint32 slot; uint32 index of an acl record
 * idle      from level 5 on: 1 byte RECORD_SESSION_IDLE; uint32 epoch, counter and idle time in
 *           milliseconds. It follows the record of that session
 * end       1 byte RECORD_END
 * ```
 *
 * A cluster at feature level 0 writes format 3. Later levels use format 4.
 */
export const MAGIC = 0x736c_6b7a; // "zkls"
export const FORMAT_LEVEL_0 = 3;
export const FORMAT_VERSION = 4;
export const CHUNK_BYTES_MAX = 1 << 18;
export const FRAME_BYTES = 8;
export const HEADER_BYTES = 168;
export const RULES_BYTES = 40;
export const RULES_PLAN = 3;
export const RULES_NAMED = 4;
export const RULES_RESTORED = 8;
export const RECORD_NODE = 1;
export const RECORD_CLIENT = 2;
export const RECORD_END = 3;
export const RECORD_SPECIAL_NODE = 4;
export const RECORD_SESSION = 5;
export const RECORD_OWNED_CLIENT = 6;
export const RECORD_ATTACHED_SESSION = 7;
export const RECORD_ACL = 8;
export const RECORD_NODE_ACL = 9;
export const RECORD_SESSION_IDLE = 10;
/** How many words of a row of the client table a snapshot stores: ANSWERED_LOW to SEEN_COUNTER. */
export const CLIENT_WORDS = 6;

/** The limits, in the order in which a snapshot's header stores them. */
export const LIMITS_IN_ORDER: readonly (keyof StateLimits)[] = [
  'valueBytesMax',
  'pathBytesMax',
  'repliesPerClientMax',
  'clientsMax',
  'replyBytesMax',
  'clientRetentionMs',
  'recursiveNodesMax',
  'transactionOperationsMax',
  'transactionBytesMax',
  'sessionsMax',
  'quotasMax',
];

/** A snapshot cannot be loaded: it is corrupt, truncated or in an unsupported format. */
export class SnapshotDamagedError extends Error {
  override readonly name: string = 'SnapshotDamagedError';
}

/**
 * A snapshot is intact, but was taken with different limits than this server has. With different
 * limits, the same log could produce a different state.
 */
export class OtherLimitsError extends SnapshotDamagedError {
  override readonly name = 'OtherLimitsError';
  /** The limits that the snapshot was taken with. */
  readonly made: StateLimits;
  readonly own: StateLimits;

  constructor(made: StateLimits, own: StateLimits) {
    const differences = LIMITS_IN_ORDER.filter((key) => made[key] !== own[key]);
    super(
      `the snapshot was taken with different limits than this server has: ${differences.map((key) => `${key} ${made[key]}, here ${own[key]}`).join('; ')}`,
    );
    this.made = made;
    this.own = own;
  }
}
