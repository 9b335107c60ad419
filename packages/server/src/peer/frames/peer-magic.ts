/**
 * The first bytes of a connection between servers, which distinguish it from other protocols on the
 * same port. The first byte is not a letter (HTTP), 0x00 (ZooKeeper) or 0x16 (TLS).
 */
export const PEER_MAGIC: Buffer = Buffer.from([0x89, 0x5a, 0x4b, 0x4c, 0x50, 0x45, 0x45, 0x52]); // 0x89 "ZKLPEER"
