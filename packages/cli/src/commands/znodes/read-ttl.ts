import { isZklError, type CallOptions, type Client, type Stat } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { unitMs } from '../../framework/arguments/option-parsers.ts';
import type { JsonObject } from '../../output/output.ts';

/** What `stat` adds for a TTL znode. It takes another request, because a stat has no TTL. */
export async function readTtl(
  client: Client,
  path: string,
  stat: Stat,
  options: CallOptions,
): Promise<{ readonly fields: JsonObject; readonly lines: readonly string[] }> {
  const line = (text: string): string[] => [`ttl            ${text}`];
  try {
    const { ttlMs } = await new Inspector(client).describeZnode(path, options);
    if (ttlMs === undefined) return { fields: {}, lines: [] };
    // The exact value, because `put --ttl` renews only a znode that has the same one.
    const [unit, size] = Object.entries(unitMs).findLast(([, ms]) => ttlMs % ms === 0)!;
    const from = new Date(stat.mtime + ttlMs).toISOString();
    const expiry = stat.numChildren > 0 ? 'does not expire while it has children' : `expires after ${from}`;
    return { fields: { ttlMs }, lines: line(`${ttlMs / size}${unit}   ${expiry}`) };
  } catch (error) {
    // The stat is still of use.
    if (!isZklError(error) || error.code === 'ABORTED') throw error;
    return { fields: { ttlError: error.code }, lines: line(`unknown: ${error.code}`) };
  }
}
