import { statfs } from 'node:fs/promises';
import { Gauge, type Registry } from 'prom-client';

/** The free space and the total size of a file system. */
export interface DiskSpace {
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/**
 * How long a scrape waits for `statfs`. If the disk hangs, the other metrics must still be
 * delivered.
 */
const WAIT_MS = 1_000;

/**
 * Measures the file system that contains `folder`. Free space excludes the blocks reserved for
 * root.
 */
export async function diskSpaceOf(folder: string): Promise<DiskSpace> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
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
  const gauge = (name: string, help: string, field: keyof DiskSpace): void => {
    new Gauge({
      name,
      help,
      registers: [registry],
      async collect() {
        const result = await space();
        if (result === undefined) this.remove();
        else this.set(result[field]);
      },
    });
  };
  gauge('zkl_disk_free_bytes', 'Free space on the file system of the data directory.', 'freeBytes');
  gauge('zkl_disk_size_bytes', 'Size of the file system of the data directory.', 'sizeBytes');
}
