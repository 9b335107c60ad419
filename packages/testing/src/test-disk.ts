import { FileLogStore, MemoryDisk } from '@zkl/log-store';
import { TIMER_MS_MAX } from './gate.js';

/**
 * The in-memory disk of one server. It outlives the server, so synced data is available at the next
 * start.
 */
export class TestDisk {
  /** The duration of each write and each sync, in milliseconds. With `Infinity` they hang. */
  delayMs = 0;
  /**
   * The error code (`EIO`, `ENOSPC`) with which writes and syncs fail; undefined if they succeed.
   */
  failure: string | undefined;
  readonly #disk = new MemoryDisk({
    schedule: ({ kind }, run) => {
      const delayMs = kind === 'write' || kind === 'sync' ? this.delayMs : 0;
      if (delayMs <= 0) setImmediate(run);
      else if (delayMs <= TIMER_MS_MAX) setTimeout(run, delayMs);
    },
    fault: ({ kind }) => (kind === 'write' || kind === 'sync' ? this.failure : undefined),
  });

  /** Opens the log store for a starting server. */
  open(): FileLogStore {
    return new FileLogStore({
      folder: 'data',
      disk: this.#disk.attach(),
      segmentBytes: 256 * 1024,
      cacheBytes: 1024 * 1024,
    });
  }

  /** Simulates a crash, which loses a random part of the unsynced data: all, some or none. */
  crash(): void {
    this.#disk.crash(Math.random);
  }
}
