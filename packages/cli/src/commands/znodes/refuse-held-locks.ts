import { findHeldLock } from '@zkl/client-sdk/internal/tools';
import { callOptions, type Context } from '../../framework/context.js';
import { escapeName } from '../../output/format-value.js';
import { countOf } from '../../output/stat.js';
import { refused } from '../../transfer/errors.js';

/**
 * Refuses subtrees that have a held lock, before they are deleted or moved.
 *
 * @returns Warnings about the other ephemeral znodes, to print after a deletion.
 * @throws CommandError LOCK_HELD
 */
export async function requireNoHeldLock(context: Context, paths: readonly string[]): Promise<string[]> {
  const { lock, ephemerals } = await findHeldLock(await context.connection.client(), paths, callOptions(context));
  if (lock !== undefined) {
    const [state, who] = lock.holderCount > 0 ? ['is held', 'holder'] : ['has a waiter', 'waiter'];
    throw refused(
      'LOCK_HELD',
      `the lock ${escapeName(lock.path)} ${state}, and could get a second holder`,
      `Stop its ${who}, or end its session: see \`locks\` and \`sessions end\`. To remove the lock anyway, add --break-locks.`,
    );
  }
  if (ephemerals[0] === undefined) return [];
  const count = countOf(ephemerals.length, 'ephemeral znode');
  return [`warning: this included at least ${count} of a live session, such as ${escapeName(ephemerals[0])}.`];
}
