import { type Client, isZklError } from '@zkl/client-sdk';
import { identifyEndpoints } from '../local-cluster/members/identify-endpoints.ts';

/** A running server responds to a status request within this time, even without a quorum. */
const ANSWER_TIMEOUT_MS = 2_000;
/** Try twice, because the first request may only discover that its connection has just broken. */
const QUESTIONS = 2;

/**
 * Whether the server with this id responds. On Ctrl-C it returns true, and leaves it to the command
 * that follows to report the interruption.
 *
 * @throws ZklError BAD_ARGUMENTS if there is no such server.
 */
export async function isUp(client: Client, serverId: number, signal: AbortSignal): Promise<boolean> {
  for (let asked = 0; asked < QUESTIONS; asked += 1) {
    if (asked > 0) await identifyEndpoints(client, signal);
    try {
      await client.cluster.status({ serverId, signal, timeoutMs: ANSWER_TIMEOUT_MS });
      return true;
    } catch (error) {
      if (isZklError(error, 'BAD_ARGUMENTS')) throw error;
      if (signal.aborted) return true;
    }
  }
  return false;
}
