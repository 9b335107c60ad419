import type { ServerId } from '@zkl/consensus';

/** What the servers that see each other said of their logs. */
export interface Holding {
  readonly id: ServerId;
  readonly empty: boolean;
  /** Empty servers do vote for data that have adopted no epoch, as after a restore. */
  readonly currentEpoch?: number;
}

/**
 * Why servers that reach each other may elect nobody: one with an empty folder has no vote while it
 * sees one that holds data. Undefined when it is not that.
 */
export function describeEmptyDirectories(servers: readonly Holding[]): string | undefined {
  const named = (those: readonly Holding[]): string =>
    `server${those.length === 1 ? '' : 's'} ${those.map(({ id }) => id).join(', ')}`;
  const empty = servers.filter((server) => server.empty).sort((a, b) => a.id - b.id);
  const holding = servers.filter((server) => !server.empty).sort((a, b) => a.id - b.id);
  if (empty.length === 0 || holding.every(({ currentEpoch }) => currentEpoch === 0)) return undefined;
  const folders = empty.length === 1 ? 'its data folder is' : 'their data folders are';
  return (
    `no vote for ${named(empty)}: ${folders} empty, and ${named(holding)} can be seen with data. ` +
    `Put the missing folders back; or, if they are lost, ` +
    'stop all servers and run "zkl-server restore" with a folder that is left'
  );
}
