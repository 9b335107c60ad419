import { statfs } from 'node:fs/promises';
import { Gauge, type Registry } from 'prom-client';

/** The free space and the total size of a file system. */
export interface DiskRoom {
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
export async function roomOf(folder: string): Promise<DiskRoom> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
}

/** Registers the disk space metrics. They have no value if `statfs` fails or times out. */
export function addDiskMetrics(registry: Registry, ask: () => Promise<DiskRoom>): void {
  let asking: Promise<DiskRoom | undefined> | undefined;
  // Run one `statfs` at a time: each hanging call occupies a libuv thread that log writes need.
  const room = (): Promise<DiskRoom | undefined> =>
    (asking ??= new Promise((resolve) => {
      const timer = setTimeout(() => resolve(undefined), WAIT_MS);
      const end = (answer?: DiskRoom): void => {
        clearTimeout(timer);
        asking = undefined;
        resolve(answer);
      };
      ask().then(end, () => end());
    }));
  const gauge = (name: string, help: string, field: keyof DiskRoom): void => {
    new Gauge({
      name,
      help,
      registers: [registry],
      async collect() {
        const answer = await room();
        if (answer === undefined) this.remove();
        else this.set(answer[field]);
      },
    });
  };
  gauge('zkl_disk_free_bytes', 'Free space on the file system of the data directory.', 'freeBytes');
  gauge('zkl_disk_size_bytes', 'Size of the file system of the data directory.', 'sizeBytes');
}
