import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Writes a list as JSON with one entry per line, for readable diffs. Bytes become `{ "base64":
 * "..." }`.
 */
export function writeList(path: string, entries: readonly unknown[]): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `[\n${entries.map(lineOf).join(',\n')}\n]\n`);
}

function lineOf(entry: unknown): string {
  return JSON.stringify(entry, function (this: Record<string, unknown>, key, value: unknown) {
    // Use the original value, because `Buffer.toJSON` has already converted `value` to a plain
    // object.
    const own = this[key];
    return own instanceof Uint8Array ? { base64: Buffer.from(own).toString('base64') } : value;
  });
}

export function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
