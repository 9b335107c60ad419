import type { SessionInfo } from '@zkl/client-sdk/inspect';
import { clientLabel } from './client-label.ts';

/** The sessions of one client. */
export interface SessionGroup {
  readonly key: string;
  readonly sessions: [SessionInfo, ...SessionInfo[]];
}

const collator = new Intl.Collator('en', { numeric: true });

/** A lease sends no heartbeats, so its silence is normal. */
export const isExpiring = ({ silent, ending, isLease }: SessionInfo): boolean => ending || (silent && !isLease);

/**
 * Groups sessions by client, with the expiring ones and their groups first. A client chooses its
 * own name, so the caller and the address must match too.
 */
export function groupSessions(sessions: readonly SessionInfo[]): SessionGroup[] {
  const sorted = sessions.toSorted(
    (a, b) =>
      Number(isExpiring(b)) - Number(isExpiring(a)) ||
      collator.compare(clientLabel(a), clientLabel(b)) ||
      Number(a.sessionId - b.sessionId),
  );
  const groups = Map.groupBy(sorted, ({ client, sessionId }) =>
    client ? JSON.stringify([client.protocol, client.name, client.caller, client.address]) : String(sessionId),
  );
  return [...groups].map(([key, [first, ...others]]) => ({ key, sessions: [first!, ...others] }));
}
