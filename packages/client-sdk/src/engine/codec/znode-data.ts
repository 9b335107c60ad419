import { badArguments, describeValue } from '../../base/options/validate.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import type { DataInput } from '../../base/api/call-options.ts';
import { ByteSlab } from './byte-slab.ts';

const slab = new ByteSlab();
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** The maximum size of a message apart from its data, in bytes: the path and a few numbers. */
const MESSAGE_OVERHEAD_BYTES = 8_192;

/**
 * Rejects `undefined`, which usually comes from a variable that is unset, and would erase a value.
 *
 * @throws {@link BadArgumentsError}
 */
export function requireData(data: unknown, path?: string): void {
  if (data === null || typeof data === 'string' || data instanceof Uint8Array) return;
  throw badArguments(`Invalid data: ${describeValue(data)}`, 'Pass a string, a Uint8Array, or null for no data', path);
}

/**
 * Encodes the data of a write. Bytes are copied, because the caller may reuse its buffer while the
 * call is being retried, and all attempts of a write must be identical.
 *
 * @throws {@link BadArgumentsError}, {@link ZklError} `MESSAGE_TOO_LARGE`.
 */
export function encodeData(data: DataInput, messageBytesMax: number, path?: string): Uint8Array | undefined {
  requireData(data, path);
  if (data === null) return undefined;
  const byteLength = typeof data === 'string' ? data.length : data.byteLength;
  if (byteLength <= messageBytesMax - MESSAGE_OVERHEAD_BYTES) {
    const bytes = typeof data === 'string' ? encoder.encode(data) : slab.copy(data);
    if (bytes.byteLength <= messageBytesMax - MESSAGE_OVERHEAD_BYTES) return bytes;
  }
  throw makeError({
    code: 'MESSAGE_TOO_LARGE',
    message: `The data does not fit into the message size limit of ${messageBytesMax} bytes`,
    outcome: 'rejected',
    hint: 'Store large values elsewhere, and keep only a reference in the znode',
    path,
  });
}

/** Copies received bytes for the caller, because they share a buffer with the whole reply. */
export function ownBytes(bytes: Uint8Array | undefined): Uint8Array | null {
  return bytes === undefined ? null : new Uint8Array(bytes);
}

export function decodeText(bytes: Uint8Array | null): string {
  return bytes === null ? '' : decoder.decode(bytes);
}
