/** The bytes reserved in front of a large payload, so that a record header needs no copy. */
const HEADER_SPACE_BYTES = 64;
/**
 * From this payload size on, reserving space for the header is cheaper than copying the payload.
 */
const LARGE_BYTES = 65_536;
/** The buffers of payloads whose reserved header space has not been taken yet. */
const withHeaderSpace = new WeakSet<ArrayBufferLike>();

/**
 * Builds a block's payload from writes, each prefixed with its length as a little-endian uint32.
 */
export function joinOperations(operations: readonly Uint8Array[], bytes: number): Uint8Array {
  const payload = newPayload(bytes + 4 * operations.length);
  let at = 0;
  for (const operation of operations) {
    const length = operation.byteLength;
    payload[at] = length & 0xff;
    payload[at + 1] = (length >>> 8) & 0xff;
    payload[at + 2] = (length >>> 16) & 0xff;
    payload[at + 3] = length >>> 24;
    payload.set(operation, at + 4);
    at += 4 + length;
  }
  return payload;
}

function newPayload(bytes: number): Uint8Array {
  if (bytes < LARGE_BYTES) return new Uint8Array(bytes);
  const payload = new Uint8Array(HEADER_SPACE_BYTES + bytes).subarray(HEADER_SPACE_BYTES);
  withHeaderSpace.add(payload.buffer);
  return payload;
}

/**
 * Returns a view of `payload` with `headBytes` free bytes in front, so that a header can be added
 * without copying. Returns undefined if there is no such space, or it was already taken.
 */
export function takeRoomBefore(payload: Uint8Array, headBytes: number): Uint8Array | undefined {
  const { buffer, byteOffset, byteLength } = payload;
  if (headBytes > HEADER_SPACE_BYTES || byteOffset !== HEADER_SPACE_BYTES || !withHeaderSpace.has(buffer))
    return undefined;
  if (byteLength !== buffer.byteLength - HEADER_SPACE_BYTES) return undefined;
  withHeaderSpace.delete(buffer);
  return new Uint8Array(buffer, HEADER_SPACE_BYTES - headBytes, headBytes + byteLength);
}

/** Returns the writes in a payload, as views. Throws a RangeError if the payload is truncated. */
export function splitOperations(payload: Uint8Array): Uint8Array[] {
  const operations: Uint8Array[] = [];
  let at = 0;
  while (at < payload.byteLength) {
    if (at + 4 > payload.byteLength) throw new RangeError('the block payload is truncated inside a length prefix');
    const length =
      payload[at]! + payload[at + 1]! * 0x100 + payload[at + 2]! * 0x1_0000 + payload[at + 3]! * 0x100_0000;
    if (at + 4 + length > payload.byteLength) throw new RangeError('the block payload is truncated inside a write');
    operations.push(payload.subarray(at + 4, at + 4 + length));
    at += 4 + length;
  }
  return operations;
}
