import type { ServerId } from '@zkl/consensus';

/** What a server reported about its log in the handshake. */
export interface ReportedLog {
  readonly id: ServerId;
  readonly empty: boolean;
}

/**
 * Explains why servers that can reach each other elect no leader: a server with an empty data
 * directory does not vote while it sees a peer with data. Undefined if that is not the cause.
 */
export function describeEmptyDirectories(servers: readonly ReportedLog[]): string | undefined {
  const empty = servers.filter((server) => server.empty).map(({ id }) => id);
  const holding = servers.filter((server) => !server.empty).map(({ id }) => id);
  if (empty.length === 0 || holding.length === 0) return undefined;
  const folders = empty.length === 1 ? 'its data directory is' : 'their data directories are';
  return (
    `${serversNamed(empty)} cannot vote: ${folders} empty, while there is data on ${serversNamed(holding)}. ` +
    'Put the original directories back, never older copies of them. If they are lost, ' +
    'stop all servers and run "zkl-server restore" with a surviving data directory'
  );
}

export function serversNamed(ids: readonly ServerId[]): string {
  return `server${ids.length === 1 ? '' : 's'} ${ids.toSorted((a, b) => a - b).join(', ')}`;
}
