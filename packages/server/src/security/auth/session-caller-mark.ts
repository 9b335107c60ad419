/**
 * Records whether a named caller opened a session, so that a revoked caller cannot keep it alive as
 * `anyone`. Every server must know this, also after a restart or a change of leader, so it has to
 * be in the replicated state. A new field there would need a feature level, and leave sessions
 * unprotected until the cluster reaches it. The mark is therefore the lowest bit of the stored
 * timeout, which every release replicates unchanged. Clients receive the timeout without it.
 */

import { SESSION_TIMEOUT_MS_MAX } from '@zkl/wire';

/** Returns the timeout to store: odd if a named caller opens the session, and even otherwise. */
export function withMark(timeoutMs: number, isNamed: boolean): number {
  return isNamed ? Math.min(timeoutMs | 1, SESSION_TIMEOUT_MS_MAX - 1) : withoutMark(timeoutMs);
}

/** Returns the timeout to report to the client, which is never longer than the stored one. */
export function withoutMark(timeoutMs: number): number {
  return timeoutMs & ~1;
}

/** Whether a session with this stored timeout was opened by a named caller. */
export function hasMark(timeoutMs: number): boolean {
  return (timeoutMs & 1) === 1;
}
