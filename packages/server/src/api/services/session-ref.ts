import type { SessionRef } from '@zkl/protocol';
import { zxidFromBigint } from '../../base/zxid-codec.js';
import type { SessionCredentials } from '../../coordination/session/session-access.js';

/** Converts the session of a request. `history` is the cluster UUID that the request expects. */
export function credentialsOf(ref: SessionRef, history: Uint8Array | undefined): SessionCredentials {
  const { sessionId, secret, lastSeenZxid } = ref;
  return { session: zxidFromBigint(sessionId), secret, lastSeen: zxidFromBigint(lastSeenZxid), history };
}
