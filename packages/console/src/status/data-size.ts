import type { ServerReport } from '@zkl/client-sdk/internal/facts';

/** The size of the data, and its limit: the leader enforces the lowest limit of all servers. */
export function dataSizeOf(reports: readonly Pick<ServerReport, 'dataBytes' | 'dataBytesMax'>[]): {
  readonly used: number;
  readonly limit: number;
} {
  return {
    used: Math.max(0, ...reports.map(({ dataBytes }) => dataBytes)),
    limit: Math.min(...reports.map(({ dataBytesMax }) => dataBytesMax || Infinity)),
  };
}
