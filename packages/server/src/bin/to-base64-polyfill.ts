/** The options of `Uint8Array.prototype.toBase64`. */
interface Base64Options {
  readonly alphabet?: 'base64' | 'base64url';
  readonly omitPadding?: boolean;
}

export function toBase64(this: Uint8Array, { alphabet = 'base64', omitPadding = false }: Base64Options = {}): string {
  const text = Buffer.from(this.buffer, this.byteOffset, this.byteLength).toString(alphabet);
  return omitPadding
    ? text.slice(0, Math.ceil((4 * this.length) / 3))
    : text.padEnd(4 * Math.ceil(this.length / 3), '=');
}

/**
 * Adds the method before Node.js 25. Without it, protobuf-es encodes a value for JSON character by
 * character, which leaves a million strings per megabyte to the garbage collector. That library
 * looks for the method when it is loaded. Only `zkl-server` calls this, as it changes a global.
 */
export function provideToBase64(): void {
  if ('toBase64' in Uint8Array.prototype) return;
  Object.defineProperty(Uint8Array.prototype, 'toBase64', { value: toBase64, writable: true, configurable: true });
}
