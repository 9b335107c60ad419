/**
 * The size of a frame's length prefix. All frames between servers, including those of the
 * handshake, have this layout:
 *
 *     uint32  length   number of bytes that follow
 *     uint32  crc      CRC-32 of kind and fields, seeded with `length`
 *     uint8   kind
 *     ...     fields   little-endian
 *
 * In an `append` frame the checksum does not cover the log records, because each record has its
 * own.
 */
export const FRAME_LENGTH_BYTES = 4;
/** The size of a frame's checksum and kind, which is also the smallest valid frame length. */
export const FRAME_FIXED_BYTES = 5;
/**
 * The size of the fields that precede the log records in an `append` frame: attempt, committed zxid
 * and block count.
 */
export const APPEND_HEAD_BYTES = 20;
/**
 * The frame size limit during the handshake. It is small because the peer has not authenticated
 * yet.
 */
export const HANDSHAKE_FRAME_BYTES_MAX = 2_048;

/**
 * The wire numbers of the frame kinds. A number is never reused for a different kind.
 *
 * `dataLimit` is the first frame after the handshake. `control` is for infrequent messages, and
 * never on the write path. Kinds 76 and 77 occur only on a request connection.
 */
export const FRAME = {
  hello: 1,
  challenge: 2,
  proof: 3,
  welcome: 4,
  refusal: 5,
  handshakeInfo: 6,
  linkPing: 8,
  linkPong: 9,
  notification: 16,
  followerInfo: 17,
  leaderInfo: 18,
  ackEpoch: 19,
  sync: 20,
  append: 21,
  newLeader: 22,
  ackNewLeader: 23,
  upToDate: 24,
  ack: 25,
  commit: 26,
  ping: 27,
  pong: 28,
  readRequest: 29,
  readReply: 30,
  leaving: 31,
  refuse: 32,
  forward: 64,
  forwardReply: 65,
  touch: 66,
  touchAck: 67,
  sessionMoved: 68,
  dataLimit: 69,
  stateMark: 70,
  stateMarkAnswer: 71,
  resync: 72,
  control: 75,
  memberRequest: 76,
  memberReply: 77,
  snapshotChunk: 80,
  snapshotEnd: 81,
  snapshotAlive: 82,
  snapshotInstalled: 83,
} as const;

/**
 * The offset at which the checksummed part of a frame ends, counted from the start of the checksum
 * field.
 */
export function checkedBytes(kind: number, length: number): number {
  return kind === FRAME.append ? FRAME_FIXED_BYTES + APPEND_HEAD_BYTES : length;
}
