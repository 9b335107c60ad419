import type { Inspector, SessionInfo } from '@zkl/client-sdk/inspect';
import { hex } from '../format.ts';
import { clientLabel } from './client-label.ts';

export const MATCHES_MAX = 50;

/** Parses a session id as the console and the command line print it. */
export function parseSessionId(text: string): bigint | undefined {
  return /^0x[\da-f]{1,16}$/i.test(text) ? BigInt(text) : undefined;
}

/**
 * Finds up to `MATCHES_MAX` sessions by id, client name, caller or address. This may read all
 * sessions.
 */
export async function searchSessions(
  source: Pick<Inspector, 'listSessions'>,
  text: string,
  signal: AbortSignal,
): Promise<bigint[]> {
  const wanted = text.toLowerCase();
  const matches = (session: SessionInfo): boolean =>
    [hex(session.sessionId), clientLabel(session), session.client?.caller, session.client?.address].some((field) =>
      field?.toLowerCase().includes(wanted),
    );
  const ids: bigint[] = [];
  let cursor: string | undefined;
  do {
    const page = await source.listSessions({ cursor, pageSize: 500, ephemeralsMax: 0, signal });
    ids.push(...page.sessions.filter(matches).map(({ sessionId }) => sessionId));
    cursor = page.next;
  } while (cursor !== undefined && ids.length < MATCHES_MAX);
  return ids.slice(0, MATCHES_MAX);
}
