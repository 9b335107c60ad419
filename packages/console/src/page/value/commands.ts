/** The `zkl` commands that are equivalent to the page's writes, quoted for a POSIX shell. */
import type { Quota } from '@zkl/client-sdk/web';
import { hex } from '../format.js';
import { decodeText, encodeText } from './value-text.js';
import type { CreateSettings } from './writes.js';

/** A longer value is passed in a file. */
const INLINE_BYTES_MAX = 80;
/** Characters that are invisible or reorder text, and so cannot be shown or copied reliably. */
const INVISIBLE = /([\p{C}\p{Zl}\p{Zp}]+)/u;

/**
 * Quotes one argument. Invisible characters are written as octal escapes for `printf`. The word
 * must not contain NUL or LF, which command substitution can drop; paths never do.
 */
export function shellWord(word: string): string {
  if (/^[\w./:@%+,-]+$/.test(word)) return word;
  const quote = (part: string, index: number): string => {
    // In fish, a backslash inside single quotes can escape the closing quote, so it goes outside.
    if (index % 2 === 0) return part === '' ? '' : `'${part.replace(/['\\]/g, "'\\$&'")}'`;
    const escapes = [...encodeText(part)].map((byte) => `\\${byte.toString(8).padStart(3, '0')}`);
    return `"$(printf '${escapes.join('')}')"`;
  };
  return word.split(INVISIBLE).map(quote).join('') || "''";
}

function dataArguments(data: Uint8Array | null): string[] {
  if (data === null) return [];
  const text = data.length > INLINE_BYTES_MAX ? undefined : decodeText(data);
  const isInline = text !== undefined && !INVISIBLE.test(text) && !text.startsWith('-');
  return isInline ? [text] : ['--from-file', 'FILE'];
}

function command(...words: string[]): string {
  return ['zkl', ...words].map(shellWord).join(' ');
}

/** @param fromZxid - The zxid of the earlier version that is restored, if any. */
export function setCommand(path: string, data: Uint8Array | null, mzxid: bigint, fromZxid?: bigint): string {
  const source = fromZxid === undefined ? dataArguments(data) : ['--from-zxid', hex(fromZxid)];
  return command('set', path, ...source, '--if-mzxid', hex(mzxid));
}

export function createCommand(path: string, data: Uint8Array | null, settings: CreateSettings): string {
  const { mode, ttlMs, sequential } = settings;
  const flags = [
    ...(sequential ? ['--sequential'] : []),
    ...(mode === 'container' ? ['--container'] : []),
    ...(ttlMs === undefined ? [] : ['--ttl', ttlMs % 1_000 === 0 ? `${ttlMs / 1_000}s` : `${ttlMs}ms`]),
  ];
  return command('create', path, ...dataArguments(data), ...flags);
}

export function deleteCommand(path: string, mzxid: bigint, isRecursive: boolean): string {
  return command('delete', ...(isRecursive ? ['-R'] : []), path, '--if-mzxid', hex(mzxid));
}

/** @param parent - Undefined for the default path. */
export function jobCommand(action: string, name: string, parent: string | undefined): string {
  const flags = [...(parent === undefined ? [] : ['--path', parent]), ...(name.startsWith('-') ? ['--'] : [])];
  return command('schedules', action, ...flags, name);
}

const QUOTA_FLAGS = [
  ['countSoft', '--count-soft'],
  ['countHard', '--count-hard'],
  ['bytesSoft', '--bytes-soft'],
  ['bytesHard', '--bytes-hard'],
] as const;

export function quotaCommand(path: string, quota: Quota | null): string {
  if (quota === null) return command('quota', 'remove', path);
  const flags = QUOTA_FLAGS.flatMap(([limit, flag]) =>
    quota[limit] === undefined ? [] : [flag, String(quota[limit])],
  );
  return command('quota', 'set', path, ...flags);
}
