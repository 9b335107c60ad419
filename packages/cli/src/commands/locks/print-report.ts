import type { Context } from '../../framework/context.ts';
import type { JsonObject } from '../../output/output.ts';

/** How long a finished report may be delayed to look up the leader. */
const LEADER_TIMEOUT_MS = 2_000;

/**
 * Prints a report that needs no quorum. Without a leader it would look as if all were well, while
 * it lists holders that have given up their locks, so it then gets a warning.
 */
export async function printReport(context: Context, object: JsonObject, text: () => string): Promise<void> {
  const { connection, output, signal } = context;
  const { cluster } = await connection.client();
  const view = await cluster.members({ signal, timeoutMs: LEADER_TIMEOUT_MS }).catch(() => undefined);
  if (view?.leaderId !== 0) return output.answer(object, text);
  const warning =
    `server ${view.serverId} has no leader, so this may be out of date. ` +
    'Without a quorum, no session expires and no lock is handed over: see `status`';
  output.answer({ ...object, warning }, () => `${text()}\n${output.style.bad(`warning: ${warning}`)}`);
}
