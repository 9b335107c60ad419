import { LEVEL_OF_KEPT_QUOTAS, withoutQuotaMark } from '@zkl/wire/internal';
import type { ClusterView } from '../../replica/cluster-view.ts';
import type { WriteRules } from './admit-write.ts';

/**
 * Returns the bytes to send to the leader for an admitted write, or undefined if it must wait.
 *
 * `admitWrite` adds the mark of `quota-guard-prefix.ts` at every feature level, because a server
 * that replays its log or has no leader admits writes too, and its level may be outdated. The mark
 * is removed here, and only once the server has caught up and still finds the level too low for it.
 */
export function bytesToSend(
  operation: Uint8Array,
  state: WriteRules['state'],
  view: Pick<ClusterView, 'ready'>,
): Uint8Array | undefined {
  if (state.rules.level >= LEVEL_OF_KEPT_QUOTAS) return operation;
  const plain = withoutQuotaMark(operation);
  return plain === operation || view.ready ? plain : undefined;
}
