/** How a lease is stored: one znode for each resource. */
import { createHash, randomUUID } from 'node:crypto';

/**
 * The parent znode of all leases. It is persistent, so that acquiring a lease is a single write.
 */
export const FOLDER = '/redlock';
/** The cluster's limits for a path, in bytes, and for a TTL (34 years), in milliseconds. */
const PATH_BYTES_MAX = 4_096;
const TTL_MS_MAX = 2 ** 40 - 1;
/**
 * The limits of a batch. A transaction can have 1,024 comparisons and steps, and each resource
 * takes up to three, each of which repeats its path.
 */
const BATCH_PATHS_MAX = 341;
const BATCH_BYTES_MAX = 262_144;

/** The znode path of a resource. The name is escaped, or hashed if it is too long for a path. */
export function pathOf(resource: string): string {
  // As in Redis, a name is its UTF-8 bytes. `encodeURIComponent` would reject a lone surrogate.
  const name = Buffer.from(String(resource));
  const path = `${FOLDER}/lock-${encodeURIComponent(name.toString())}`;
  return path.length <= PATH_BYTES_MAX ? path : `${FOLDER}/hash-${createHash('sha256').update(name).digest('hex')}`;
}

/**
 * The paths of the resources, without duplicates, in batches that each fit into a transaction. They
 * are sorted, so that two clients cannot keep taking each other's later batches.
 */
export function batchesOf(resources: readonly string[]): string[][] {
  const batches: string[][] = [];
  let batch: string[] | undefined;
  let bytes = 0;
  for (const path of [...new Set(resources.map(pathOf))].sort()) {
    bytes += path.length;
    if (batch === undefined || batch.length === BATCH_PATHS_MAX || bytes > BATCH_BYTES_MAX) {
      batches.push((batch = []));
      bytes = path.length;
    }
    batch.push(path);
  }
  return batches;
}

/** The TTL of a lease's znodes. */
export function ttlOf(durationMs: number): number {
  return Math.min(durationMs, TTL_MS_MAX);
}

/**
 * The data of a lease's znodes: the TTL, a UUID that identifies this write, and the fencing token.
 * Without a token in the data, the token is the znode's `czxid`.
 */
export function dataOf(ttlMs: number, token?: bigint): string {
  return `${ttlMs} ${randomUUID()}${token === undefined ? '' : ` ${token}`}`;
}

/** Reads what {@link dataOf} wrote. */
export function parseData(data: string, czxid: bigint): { readonly ttlMs: number; readonly token: bigint } {
  return { ttlMs: Number.parseInt(data, 10), token: BigInt(/^\d+ \S+ (\d+)$/.exec(data)?.[1] ?? czxid) };
}
