import type { ClusterMembers, ServerStatus } from '@zkl/client-sdk';

/** One row of the status table: a server's process and its reported status. */
export interface ServerRow {
  /** Undefined if no server has reported which id belongs to this address. */
  readonly id: number | undefined;
  readonly address: string;
  readonly pid?: number | undefined;
  readonly status: ServerStatus | undefined;
  /** The member list according to this server; undefined if it did not report one. */
  readonly memberList?: ClusterMembers | undefined;
  /** The server that passed the status on, if this one cannot be reached directly. */
  readonly via?: number | undefined;
  /** Why the server itself gave no status: `stopped`, `dead`, or the error of the request. */
  readonly absence: string | undefined;
  /** The server was not asked, because the bearer token would be sent in clear text. */
  readonly isTokenWithheld?: boolean;
  /** The server has refused the connection with `TOO_MANY_CONNECTIONS`. */
  readonly isAtConnectionLimit?: boolean;
  /** What that refusal says about the limit. */
  readonly limitHint?: string | undefined;
}

export function statusesOf(rows: readonly ServerRow[]): ServerStatus[] {
  return rows.flatMap(({ status }) => status ?? []);
}

/** Servers that have the same cluster UUID. */
export interface HistoryGroup {
  /** The cluster UUID; undefined if none of the servers reports one. */
  readonly history: string | undefined;
  readonly clusterId: string;
  readonly rows: ServerRow[];
}

/**
 * Groups the responding servers by cluster UUID, largest group first. A server that reports no
 * UUID, as an empty one, joins the group with the same cluster id if there is exactly one.
 */
export function groupByHistory(rows: readonly ServerRow[]): readonly HistoryGroup[] {
  const answered = rows.flatMap((row) => (row.status === undefined ? [] : [{ row, ...row.status }]));
  const named: HistoryGroup[] = [];
  const unnamed: HistoryGroup[] = [];
  for (const { row, history, clusterId } of answered) {
    if (history === undefined) continue;
    const group = named.find((each) => each.history === history);
    if (group === undefined) named.push({ history, clusterId, rows: [row] });
    else group.rows.push(row);
  }
  for (const { row, history, clusterId } of answered) {
    if (history !== undefined) continue;
    const alike = named.filter((each) => each.clusterId === clusterId);
    const group = alike.length === 1 ? alike[0] : unnamed.find((each) => each.clusterId === clusterId);
    if (group === undefined) unnamed.push({ history, clusterId, rows: [row] });
    else group.rows.push(row);
  }
  return [...named, ...unnamed].sort((a, b) => b.rows.length - a.rows.length);
}
