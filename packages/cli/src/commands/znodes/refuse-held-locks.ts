import { type Deletion, findHeldLock } from '@zkl/client-sdk/internal/tools';
import { callOptions, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { refused } from '../../transfer/errors.ts';

/**
 * Refuses to delete or move the znode of a lock's holder or waiter, or a subtree that has one.
 *
 * @throws CommandError LOCK_HELD
 */
export async function requireNoHeldLock(context: Context, deletions: readonly Deletion[]): Promise<void> {
  const lock = await findHeldLock(await context.connection.client(), deletions, callOptions(context));
  if (lock === undefined) return;
  const [state, who] = lock.holderCount > 0 ? ['is held', 'holder'] : ['has a waiter', 'waiter'];
  throw refused(
    'LOCK_HELD',
    `the lock ${escapeName(lock.path)} ${state}, and could get a second holder`,
    `Stop its ${who}, or end its session: see \`locks\` and \`sessions end\`. To remove the lock anyway, add --break-locks.`,
  );
}
