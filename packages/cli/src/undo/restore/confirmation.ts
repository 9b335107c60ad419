/** The last lines before the question, which may be all that a tired person reads. */
import { isZklError } from '@zkl/client-sdk';
import { formatZxid } from '../../base/format-zxid.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { escapeName } from '../../output/format-value.ts';
import { countOf } from '../../output/stat.ts';
import type { RecentChanges } from '../changes/recent-changes.ts';
import { isSelected } from '../selected-writes.ts';
import type { EarlierTree } from './target-tree.ts';

/** The cluster that `undo` writes to. */
export interface ClusterName {
  /** Its name and the addresses of its members. */
  readonly text: string;
  readonly uuid: string | undefined;
}

const ADDRESSES_SHOWN = 3;

/** If the members cannot be listed, as for lack of rights, only the endpoints are known. */
export async function readClusterName(context: Context): Promise<ClusterName> {
  const client = await context.connection.client();
  const cluster = await client.cluster.members(callOptions(context)).catch((error: unknown) => {
    if (!isZklError(error) || context.signal.aborted) throw error;
    return undefined;
  });
  const addresses = context.connection.settings.endpoints ?? cluster?.members.map(({ address }) => address) ?? [];
  const where = addresses.slice(0, ADDRESSES_SHOWN).join(', ') || 'the local endpoints';
  return { text: `the cluster ${cluster ? `"${cluster.clusterId}" ` : ''}at ${where}`, uuid: cluster?.history };
}

/** @param backup - Undefined if the earlier state is from the change history. */
export function describeUndo(
  cluster: ClusterName,
  { root, zxid, isForeign, only }: EarlierTree,
  recent: RecentChanges,
  backup: { readonly from: string; readonly timeMs: number } | undefined,
): string[] {
  const undone = recent.lines.flatMap(({ changes }) =>
    changes.filter((each) => isSelected(only ?? { at: zxid }, each)),
  );
  const timeMs = backup?.timeMs ?? undone[0]?.timeMs ?? 0;
  const time = timeMs === 0 ? '' : `${backup ? 'at' : 'before'} ${new Date(timeMs).toISOString()}, `;
  const origin = isForeign ? ', which is of ANOTHER CLUSTER, or from before a restore' : '';
  const writes = countOf(new Set(undone.map((each) => each.zxid)).size, 'write');
  return [
    `${root} on ${cluster.text}`,
    only ? `loses ${writes}, and keeps all others` : `goes back to its state ${time}at zxid ${formatZxid(zxid)}`,
    `from ${backup ? backup.from + origin : "the servers' change history, which lacks changes of quotas and ACLs"}`,
  ].map(escapeName);
}
