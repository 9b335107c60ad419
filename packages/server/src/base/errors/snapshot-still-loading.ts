import { rejected, type Failure } from './request-failure.ts';

/**
 * The error for a read that cannot wait until this server has znodes again. While a snapshot loads:
 *
 * - Heartbeats, status, metrics and backups need no znode, and are unaffected.
 * - Unary reads, a session's reads and resets of watches wait, and get this error at a deadline.
 * - A stream without a session gets it at its hello or next read, so that its client moves on.
 * - ZooKeeper connections are closed, and refused until the server has caught up.
 * - If the server is elected, it makes writes retry, and neither confirms heartbeats nor expires
 *   sessions.
 */
export const LOADING: Failure = rejected('NOT_SYNCED', {
  message: 'This server is loading a snapshot from the leader. Retry in a moment, or try another server.',
});

/** Whether a read has thrown because its znodes were discarded for the load of a snapshot. */
export function isDiscardedRead(error: unknown): boolean {
  return Error.isError(error) && 'code' in error && error.code === 'ZNODES_DISCARDED';
}
