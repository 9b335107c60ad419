import { ClientsState, type ListClientsResponse } from '@zkl/protocol/lean-inspect';
import { fieldsOf } from '../engine/codec/cluster-codec.ts';

/** What one owner holds and does. An owner is a caller, or an address for `anyone`. */
export interface ClientUsage {
  /** The name in the access policy. `''` for `anyone` and without a policy. */
  readonly caller: string;
  /** The IP address if `caller` is `''`. Both are `''` for the clients of an embedded server. */
  readonly address: string;
  readonly connections: number;
  /** After a server's restart, this leaves out its sessions that have no stream. */
  readonly sessions: number;
  /** Including lock waiters, and the watches of ZooKeeper clients. */
  readonly watches: number;
  /** The servers' estimate for its streams, watches and buffers. */
  readonly memoryBytes: number;
  /** Averages of the last 5 to 10 seconds. Any error counts as a failure, even `NO_NODE`. */
  readonly requestsPerSecond: number;
  readonly failuresPerSecond: number;
  /** Totals since the servers started. `refusals` counts those by a shared limit. */
  readonly requests: number;
  readonly failures: number;
  readonly refusals: number;
  /** The servers that report this owner. */
  readonly serverIds: readonly number[];
}

/** The owners of all servers and protocols. */
export interface ClientList {
  /** The busiest first, by an owner's largest share of any figure. */
  readonly clients: readonly ClientUsage[];
  /** The servers whose clients are missing. `partial`: it reported only its 200 busiest owners. */
  readonly missing: readonly { readonly serverId: number; readonly why: 'noResponse' | 'partial' }[];
}

const CURRENT = [
  'connections',
  'sessions',
  'watches',
  'memoryBytes',
  'requestsPerSecond',
  'failuresPerSecond',
] as const;
const SUMMED = [...CURRENT, 'attachedSessions', 'requests', 'failures', 'refusals'] as const;
const NOTES = {
  noResponse: 'did not respond, so its clients are missing',
  partial: 'reported only its 200 busiest owners',
};

/** Adds up what the servers have reported. */
export function toClientList({ servers }: Pick<ListClientsResponse, 'servers'>): ClientList {
  const byOwner = new Map<string, ClientUsage & { readonly attachedSessions: number }>();
  for (const { serverId, clients } of servers) {
    for (const client of clients) {
      const key = `${client.address} ${client.caller}`;
      const before = byOwner.get(key);
      const sum = { ...fieldsOf(client), serverIds: [...(before?.serverIds ?? []), serverId] };
      for (const figure of SUMMED) sum[figure] += before?.[figure] ?? 0;
      byOwner.set(key, sum);
    }
  }
  // Neither sum counts a session twice, and each may miss some.
  const all = Array.from(byOwner.values(), ({ attachedSessions, ...client }) => ({
    ...client,
    sessions: Math.max(client.sessions, attachedSessions),
  }));
  const totals = CURRENT.map((figure) => all.reduce((sum, client) => sum + client[figure], 0) || 1);
  const shareOf = (client: ClientUsage): number => Math.max(...CURRENT.map((one, at) => client[one] / totals[at]!));
  return {
    clients: all.sort((a, b) => shareOf(b) - shareOf(a) || b.requests - a.requests),
    missing: servers
      .filter(({ state }) => state !== ClientsState.COMPLETE)
      .map(({ serverId, state }) => ({ serverId, why: state === ClientsState.PARTIAL ? 'partial' : 'noResponse' })),
  };
}

/** One sentence for each server whose clients are missing from the list. */
export function missingClientsNotes({ missing }: ClientList): string[] {
  return missing.map(({ serverId, why }) => `Server ${serverId} ${NOTES[why]}.`);
}
