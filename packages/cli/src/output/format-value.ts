import { isUtf8 } from 'node:buffer';
import { escapeControls } from '@zkl/client-sdk/inspect';

/** The bytes as text; undefined when they are not UTF-8. */
export function asText(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : undefined;
}

/** Maximum number of bytes shown for a binary value. */
const HEX_BYTES_MAX = 64;

/**
 * Formats a value for display. Text is put in double quotes, with control characters,
 * bidirectional marks and byte-order marks escaped, which a terminal would interpret or hide.
 * Binary data is shown in hexadecimal, and a missing value as `null`.
 */
export function formatValue(bytes: Uint8Array | null | undefined): string {
  if (!bytes) return 'null';
  const text = asText(bytes);
  if (text !== undefined)
    return `"${escapeControls(text.replace(/["\\]/g, '\\$&')).replaceAll('\ufeff', '\\u{feff}')}"`;
  const hex = Buffer.from(bytes.subarray(0, HEX_BYTES_MAX)).toString('hex');
  return `${bytes.length} bytes 0x${hex}${bytes.length > HEX_BYTES_MAX ? '...' : ''}`;
}

/** Escapes control characters in a name or path, without adding quotes. */
export function escapeName(name: string): string {
  return escapeControls(name);
}

/** Escapes control characters except newlines, for messages that may quote user input. */
export function showLines(text: string): string {
  return text.split('\n').map(escapeControls).join('\n');
}

/** A value for JSON output: `value` for text or null, and `valueBase64` for binary data. */
export function jsonValue(bytes: Uint8Array | null | undefined): { value: string | null } | { valueBase64: string } {
  if (!bytes) return { value: null };
  const text = asText(bytes);
  return text === undefined ? { valueBase64: Buffer.from(bytes).toString('base64') } : { value: text };
}

/**
 * Characters that JSON allows unescaped, but that terminals interpret or editors drop: controls,
 * line separators, bidirectional marks, the byte-order mark and the replacement character.
 */
const INVISIBLE = /[\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff\ufffd]/g;

/** Like `JSON.stringify`, with invisible characters as escapes. Use it for all printed JSON. */
export function jsonText(value: string | object): string {
  return JSON.stringify(value).replace(INVISIBLE, (mark) => `\\u${mark.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
