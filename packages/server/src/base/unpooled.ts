/**
 * Returns bytes that keep at most twice their size in memory, by copying them if necessary. Use it
 * for whatever can wait long: a small `Buffer` is a slice of a pool of Node.js, and keeps all of
 * its 64 KiB.
 */
export function unpooled<Bytes extends Uint8Array>(bytes: Bytes): Bytes | Buffer {
  if (bytes.buffer.byteLength <= 2 * bytes.byteLength) return bytes;
  const copy = Buffer.allocUnsafeSlow(bytes.byteLength);
  copy.set(bytes);
  return copy;
}
