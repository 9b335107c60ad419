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
