import type { Zxid } from '@zkl/consensus';
import type { SessionRef } from '@zkl/protocol';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';
import { zxidFromBigint } from '../../base/zxid-codec.ts';
import type { SessionCredentials } from '../../coordination/session/session-access.ts';

/** Converts the session of a request. `history` is the cluster UUID that the request expects. */
export function credentialsOf(ref: SessionRef, history: Uint8Array | undefined): SessionCredentials {
  const { sessionId, secret, lastSeenZxid } = ref;
  return { session: zxidFromBigint(sessionId), secret, lastSeen: zxidFromBigint(lastSeenZxid), history };
}

/** Whether a zxid can be a session id. */
export function isSession({ epoch, counter }: Zxid): boolean {
  return epoch > 0 && counter > 0;
}

/** The failure of a request whose session id is missing or impossible. */
export const NO_SESSION: Failure = badArguments('session.session_id must be set to the id that Open returned.');
