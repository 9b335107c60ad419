/** The last lines before the question, which may be all that a tired person reads. */
import { isZklError } from '@zkl/client-sdk';
import { formatZxid, hexZxid } from '../base/zxid.js';
import { callOptions, type Context } from '../framework/context.js';
import { showName } from '../output/bytes.js';
import type { Operation } from './operations.js';
import type { RecentChanges } from './recent-changes.js';
import type { EarlierTree } from './target.js';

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
  { root, zxid, isForeign }: EarlierTree,
  recent: RecentChanges,
  backup: { readonly from: string; readonly timeMs: number } | undefined,
): string[] {
  const { listing, znodes } = recent;
  const first = listing?.changes.find((change) => change.zxid > zxid && !znodes.isRoutine(change));
  const next = first ?? listing?.changes.find((change) => change.zxid > zxid);
  const timeMs = backup?.timeMs ?? next?.timeMs ?? 0;
  const time = timeMs === 0 ? '' : `${backup ? 'at' : 'before'} ${new Date(timeMs).toISOString()}, `;
  const origin = isForeign ? ', which is of ANOTHER CLUSTER, or from before a restore' : '';
  const lines = [
    `${root} on ${cluster.text}`,
    `goes back to its state ${time}at zxid ${formatZxid(zxid)}`,
    `from ${backup ? backup.from + origin : "the servers' change history, which lacks changes of quotas and ACLs"}`,
  ];
  if (backup === undefined) lines.push(...describeExtent(recent.operations(), zxid));
  if (backup === undefined && first !== undefined && znodes.isUndo(first))
    lines.push('That change restored earlier values. If it was an EARLIER UNDO, taking it back repeats the mistake.');
  return lines.map(showName);
}

/** A deletion among those of a cleanup job looks like the end of a loop. Only the user knows. */
function describeExtent(operations: readonly Operation[], at: bigint): string[] {
  const writes = operations.flatMap((each) => each.writes).filter(({ zxid }) => zxid > at);
  if (writes.length < 2) return [];
  const first = writes.reduce((a, b) => (a.zxid < b.zxid ? a : b));
  const last = writes.at(-1)!;
  const seconds = Math.max(1, Math.ceil((last.timeMs - first.timeMs) / 1_000));
  return [
    `That takes back ${writes.length} writes made within ${seconds} s. --at ${hexZxid(last.zxid - 1n)} takes back only the last.`,
  ];
}
