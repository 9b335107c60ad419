/** The `zkl` commands that are equivalent to the page's writes, quoted for a POSIX shell. */
import type { Quota } from '@zkl/client-sdk/web';
import { INVISIBLE, shellQuote } from '../../texts/shell-quote.ts';
import { hex } from '../format.ts';
import { decodeText } from './value-text.ts';
import type { CreateSettings } from './conditional-writes.ts';

/** A longer value is passed in a file. */
const INLINE_BYTES_MAX = 80;

function dataArguments(data: Uint8Array | null): string[] {
  if (data === null) return [];
  const text = data.length > INLINE_BYTES_MAX ? undefined : decodeText(data);
  const isInline = text !== undefined && !INVISIBLE.test(text) && !text.startsWith('-');
  return isInline ? [text] : ['--from-file', 'FILE'];
}

function command(...words: string[]): string {
  return ['zkl', ...words].map(shellQuote).join(' ');
}

/** @param fromZxid - The zxid of the earlier version that is restored, if any. */
export function setCommand(path: string, data: Uint8Array | null, mzxid: bigint, fromZxid?: bigint): string {
  const source = fromZxid === undefined ? dataArguments(data) : ['--from-zxid', hex(fromZxid)];
  return command('set', path, ...source, '--if-mzxid', hex(mzxid));
}

export function createCommand(path: string, data: Uint8Array | null, settings: CreateSettings): string {
  const { mode, ttlMs, sequential, parents } = settings;
  const flags = [
    ...(parents.length > 0 ? ['--parents'] : []),
    ...(sequential ? ['--sequential'] : []),
    ...(mode === 'container' ? ['--container'] : []),
    ...(ttlMs === undefined ? [] : ['--ttl', ttlMs % 1_000 === 0 ? `${ttlMs / 1_000}s` : `${ttlMs}ms`]),
  ];
  return command('create', path, ...dataArguments(data), ...flags);
}

export function deleteCommand(path: string, mzxid: bigint, isRecursive: boolean): string {
  return command('delete', ...(isRecursive ? ['-R'] : []), path, '--if-mzxid', hex(mzxid));
}

export function undoCommand(path: string): string {
  return command('undo', path);
}

/** @param parent - Undefined for the default path. */
export function jobCommand(action: string, name: string, parent: string | undefined, time?: Date): string {
  const flags = [...(parent === undefined ? [] : ['--path', parent]), ...(name.startsWith('-') ? ['--'] : [])];
  return command('schedules', action, ...flags, name, ...(time === undefined ? [] : [time.toISOString()]));
}

export function cancelLockCommand(path: string, token: bigint): string {
  return command('locks', 'cancel', path, '--fencing-token', String(token));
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
