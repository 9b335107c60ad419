import { statfs } from 'node:fs/promises';
import { Gauge, type Registry } from 'prom-client';

/** The room on a file system. */
export interface DiskRoom {
  readonly freeBytes: number;
  readonly sizeBytes: number;
}

/** How long a scrape waits for the disk. The other metrics matter most when it hangs. */
const WAIT_MS = 1_000;

/** Free is what a process without privileges may use. */
export async function roomOf(folder: string): Promise<DiskRoom> {
  const { bavail, blocks, bsize } = await statfs(folder);
  return { freeBytes: bavail * bsize, sizeBytes: blocks * bsize };
}

/** Adds the metrics of the disk. They have no value while the disk gives no answer. */
export function addDiskMetrics(registry: Registry, ask: () => Promise<DiskRoom>): void {
  let asking: Promise<DiskRoom | undefined> | undefined;
  // One question at a time: each that hangs keeps a thread that the log needs.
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
  gauge('zkl_disk_free_bytes', 'Free room on the file system of the data folder.', 'freeBytes');
  gauge('zkl_disk_size_bytes', 'Size of the file system of the data folder.', 'sizeBytes');
}
