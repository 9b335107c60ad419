import { rejected, type Failure } from './failure.js';

/** The error for a read that cannot wait until this server has znodes again. */
export const LOADING: Failure = rejected('NOT_SYNCED', {
  message: 'This server is loading a snapshot from the leader. Retry in a moment, or try another server.',
});

/** Whether a read has thrown because its znodes were discarded for the load of a snapshot. */
export function isDiscardedRead(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ZNODES_DISCARDED';
}
