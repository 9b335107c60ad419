import type { LockEntry, LockInfo, SessionClient, SessionInfo } from '@zkl/client-sdk/inspect';
import { isDisconnected } from '@zkl/console/internal';
import { asText, jsonValue, escapeName, formatValue } from './format-value.ts';
import type { JsonObject } from './output.ts';
import type { Style } from './style.ts';
import { formatTable } from './table.ts';
import { hexZxid } from '../base/format-zxid.ts';

/** The table shows only the beginning of longer binary data, and of data that servers cut. */
const DATA_BYTES_SHOWN = 40;

/** The table of `zkl sessions`. @param columns - The maximum width; undefined: unlimited. */
export function formatSessions(sessions: readonly SessionInfo[], style: Style, columns?: number): string {
  const head = ['session', 'client', 'caller', 'address', 'server', 'timeout', 'expires in', 'ephemerals', 'state'];
  const rows = sessions.map((session) => {
    const { sessionId, client, timeoutMs, expiresInMs, ephemeralCount } = session;
    return [
      ...[hexZxid(sessionId), nameOf(client), escapeName(client?.caller ?? ''), escapeName(client?.address ?? '')],
      String(client?.serverId ?? ''),
      formatSpan(timeoutMs),
      expiresInMs === undefined ? '' : formatSpan(expiresInMs),
      ...[String(ephemeralCount), stateOf(session, style)],
    ];
  });
  return formatTable(head, rows, style, { columns, optional: ['timeout', 'server', 'ephemerals', 'address'] });
}

/** The table of `zkl locks`: one row for each holder and each waiter. */
export function formatLocks(locks: readonly LockInfo[], style: Style, columns?: number, nowMs = Date.now()): string {
  const head = ['lock', 'role', 'mode', 'session', 'client', 'caller', 'address', 'queued', 'token', 'data', 'state'];
  const rows = locks.flatMap((lock) => {
    const rowsOf = (entries: readonly LockEntry[], count: number, role: 'holder' | 'waiter'): string[][] => [
      ...entries.map(({ mode, sessionId, session, createdAtMs, token, data, longData }) => {
        return [
          ...[role, mode === 'exclusive' ? '' : mode],
          ...(sessionId === 0n ? ['', '(redlock)'] : [hexZxid(sessionId), session ? nameOf(session.client) : '']),
          ...[escapeName(session?.client?.caller ?? ''), escapeName(session?.client?.address ?? '')],
          ...[`${formatSpan(Math.max(0, nowMs - createdAtMs))} ago`, role === 'holder' ? String(token) : ''],
          ...[showData(longData?.start ?? data, longData?.bytes), session ? stateOf(session, style) : ''],
        ];
      }),
      ...(count > entries.length ? [[`${count - entries.length} more ${role}s`, ...head.slice(2).fill('')]] : []),
    ];
    const all = [
      ...rowsOf(lock.holders, lock.holderCount, 'holder'),
      ...rowsOf(lock.waiters, lock.waiterCount, 'waiter'),
    ];
    return all.map((cells, at) => [at === 0 ? escapeName(lock.path) : '', ...cells]);
  });
  // The data is how a holder identifies itself, and a lease has no client name.
  const needsData = locks.some(({ holders }) => holders.some(({ data, longData }) => data?.length || longData));
  const optional = [...(needsData ? [] : ['data']), 'token', 'queued', 'address'];
  return formatTable(head, rows, style, { columns, optional, movable: needsData ? 'data' : undefined });
}

/** Names the first holder of a lock, and counts the others. Undefined if it has none. */
export function describeHolders({ holders: [first], holderCount }: LockInfo): string | undefined {
  if (first === undefined) return undefined;
  const session = `session ${hexZxid(first.sessionId)}`;
  const client = first.session?.client;
  const name = first.sessionId === 0n ? 'a redlock' : client ? `${nameOf(client)} (${session})` : session;
  return holderCount > 1 ? `${name} and ${holderCount - 1} more` : name;
}

export function jsonSession({ sessionId, client, ...session }: SessionInfo): JsonObject {
  return { session: hexZxid(sessionId), ...session, client: client ? { ...client } : null };
}

export function jsonLock({ holders, waiters, ...lock }: LockInfo): JsonObject {
  const jsonEntry = ({
    path,
    mode,
    sessionId,
    token,
    createdAtMs,
    data,
    longData,
    session,
  }: LockEntry): JsonObject => ({
    ...{ path, mode, session: hexZxid(sessionId), token: String(token), createdAtMs, ...(data && jsonValue(data)) },
    ...(longData && { valueBytes: longData.bytes }),
    ...{ client: session?.client ? { ...session.client } : null, expiresInMs: session?.expiresInMs },
    ...{ silent: session?.silent, ending: session?.ending },
  });
  return { ...lock, holders: holders.map(jsonEntry), waiters: waiters.map(jsonEntry) };
}

/** A duration in the largest unit that fits, such as `9.5 s` or `12 min`. */
export function formatSpan(ms: number): string {
  if (ms < 100_000) return `${Number((ms / 1_000).toFixed(1))} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.round(ms / 3_600_000)} h` : `${Math.round(ms / 86_400_000)} d`;
}

function nameOf(client: SessionClient | undefined): string {
  if (client === undefined) return '(unknown)';
  return escapeName(client.name || `(${client.protocol} client)`);
}

function stateOf({ ending, silent, isLease, client }: SessionInfo, style: Style): string {
  if (isLease && !ending) return 'lease';
  const state = ending ? 'ending' : silent ? 'silent' : isDisconnected(client) ? 'disconnected' : '';
  return state && style.warn(state);
}

/** @param bytes - The whole length, if `data` is only the beginning. */
function showData(data: Uint8Array = new Uint8Array(), bytes = data.length): string {
  if (data.length === 0) return bytes === 0 ? '' : `(${bytes} bytes)`;
  // Text is often an address, which is useless in part.
  const isWhole = bytes === data.length && (bytes <= DATA_BYTES_SHOWN || asText(data) !== undefined);
  return isWhole ? formatValue(data) : `${formatValue(beginningOf(data))}… (${bytes} bytes)`;
}

/** Cuts between two UTF-8 characters, so that text is still shown as text. */
function beginningOf(data: Uint8Array): Uint8Array {
  const end = data.findLastIndex((byte, at) => at <= DATA_BYTES_SHOWN / 2 && (byte & 0xc0) !== 0x80);
  return data.subarray(0, Math.max(0, end));
}
