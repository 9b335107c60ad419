import type { LogStore, RecoveredLog } from '@zkl/consensus';
import { LogStoreError } from '@zkl/log-store';
import { LEVEL_MAX } from '@zkl/wire';
import { WatchedLogStore } from '../shared/observed-log-store.ts';

/** A simulated release is the highest feature level that it supports. */
export const PRESENT_RELEASE = LEVEL_MAX;
export const PREVIOUS_RELEASE = LEVEL_MAX - 1;

/** A data directory as the previous release uses it: it refuses one that is prepared for more. */
export class PreviousReleaseStore extends WatchedLogStore implements LogStore {
  override async open(): Promise<RecoveredLog> {
    const found = await super.open();
    if (firstReleaseFor(this.format) <= PREVIOUS_RELEASE) return found;
    await this.close();
    throw new LogStoreError('FOLDER_FORMAT_UNKNOWN', `the data directory has format ${this.format}`);
  }
}

/** The earliest release that opens a data directory of this format. */
export function firstReleaseFor(format: number): number {
  return format - 1;
}

/** Whether a server exited because its release cannot read the data directory. */
export function isFormatUnknown({ cause }: Error): boolean {
  return cause instanceof LogStoreError && cause.code === 'FOLDER_FORMAT_UNKNOWN';
}
