import { HISTORY_ID_BYTES } from '@zkl/wire';

/** Precedes the last byte of a UUID from `newClusterUuid`. A random UUID has it once in 2^40. */
const LEVEL_MARKER = Buffer.from('level');
const LEVEL_AT = HISTORY_ID_BYTES - 1;
const LEVEL_MARKER_AT = LEVEL_AT - LEVEL_MARKER.byteLength;

/**
 * The UUID of a cluster that is being bootstrapped: 10 random bytes, a marker, and the highest
 * feature level that its servers support. The level is part of the UUID because every server must
 * know it, and the stored first write has no other field.
 */
export function newClusterUuid(levelMax: number): Uint8Array {
  return Uint8Array.of(...randomId(LEVEL_MARKER_AT), ...LEVEL_MARKER, levelMax);
}

/** The feature level in a UUID from `newClusterUuid`. Undefined for any other UUID. */
export function levelInUuid(id: Uint8Array): number | undefined {
  return LEVEL_MARKER.equals(id.subarray(LEVEL_MARKER_AT, LEVEL_AT)) ? id[LEVEL_AT] : undefined;
}

/**
 * A new id for the contents of a data directory, in hex: 6 bytes of time and 2 random bytes, so a
 * later incarnation compares as greater.
 */
export function newDataIncarnation(): string {
  return Date.now().toString(16).padStart(12, '0') + hexOf(randomId(2));
}

export function randomId(bytes: number): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(bytes));
}

export function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
