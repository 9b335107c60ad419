import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import type { Registry } from '@prometheus-io/client';
import { LatestResult } from '../base/cached-computation.ts';
import { addMetric } from './add-metric.ts';

/** The free space and the total size of a file system. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly sizeBytes: number;
  /** Both are 0 if the file system has no limit on inodes. */
  readonly freeInodes: number;
  readonly inodes: number;
}

/**
 * How long a scrape waits for `statfs`. If the disk hangs, the other metrics must still be
 * delivered.
 */
const WAIT_MS = 1_000;
const AGE_MS_MAX = 60_000;

/** Measures the file system that contains `directory`. */
export async function diskSpaceOf(directory: string): Promise<DiskSpace> {
  return toDiskSpace(await statfs(directory));
}

/**
 * Counts as `df` does for its percentage: the blocks reserved for root are neither used nor free.
 * Their unit is `frsize`, which older releases of Node.js lack. It rarely differs from `bsize`.
 */
export function toDiskSpace(stats: Omit<StatsFs, 'type' | 'frsize'> & { readonly frsize?: number }): DiskSpace {
  const { blocks, bfree, bavail, bsize, frsize, files, ffree } = stats;
  const blockBytes = frsize || bsize;
  return {
    freeBytes: bavail * blockBytes,
    sizeBytes: (blocks - bfree + bavail) * blockBytes,
    // Some network file systems report more free inodes than they have.
    freeInodes: Math.min(ffree, files),
    inodes: files,
  };
}

/** Registers the disk space metrics. They have no value if `statfs` fails or times out. */
export function addDiskMetrics(registry: Registry, measure: () => Promise<DiskSpace>): void {
  let pending: Promise<DiskSpace | undefined> | undefined;
  // Run one `statfs` at a time: each hanging call occupies a libuv thread that log writes need.
  const space = (): Promise<DiskSpace | undefined> =>
    (pending ??= new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), WAIT_MS);
      const end = (result?: DiskSpace): void => {
        clearTimeout(timer);
        pending = undefined;
        resolve(result);
      };
      measure().then(end, () => end());
    }));
  const gauge = (name: string, help: string, field: keyof DiskSpace): void =>
    addMetric(registry, name, help, async () => (await space())?.[field]);
  gauge('zkl_disk_free_bytes', 'Free space on the file system of the data directory.', 'freeBytes');
  gauge(
    'zkl_disk_size_bytes',
    'Size of the file system of the data directory, without the blocks reserved for root.',
    'sizeBytes',
  );
  gauge('zkl_disk_free_inodes', 'Free inodes on the file system of the data directory.', 'freeInodes');
  gauge(
    'zkl_disk_inodes',
    'All inodes of the file system of the data directory, or 0 if it has no limit on them.',
    'inodes',
  );
}

/** Registers the metric of a lost data directory. It has no value while that is unknown. */
export function addDirectoryMetric(registry: Registry, findFault: () => Promise<string | undefined>): void {
  const latest = new LatestResult(async () => ({ value: await findFault(), reuseMs: 0 }));
  addMetric(
    registry,
    'zkl_data_directory_lost',
    '1 if the data directory of this running server has been deleted, unmounted or replaced, or has lost a file.',
    async () => {
      const fault = await latest.read(WAIT_MS, AGE_MS_MAX);
      return fault === undefined ? undefined : Number(fault !== '');
    },
  );
}
