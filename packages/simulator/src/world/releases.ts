import type { LogStore, RecoveredLog } from '@zkl/consensus';
import { LogStoreError } from '@zkl/log-store';
import type { ServerDependencies } from '@zkl/server/testing';
import * as zookeeper from '@zkl/zookeeper';
import { WatchedLogStore } from '../shared/watched-log-store.js';

/**
 * The peer protocol versions and the highest feature level of each release: 0.1, 0.2, 0.3, 0.4 to
 * 0.6, 0.7 to 0.9, the present one since 0.10, and a later one without protocol version 1.
 */
export const RELEASES: readonly Pick<
  ServerDependencies,
  'peerVersions' | 'levelMax' | 'aroundUuidAssigner' | 'zookeeper'
>[] = [
  // Release 0.1 never assigns a cluster UUID, not even on a single server.
  {
    peerVersions: { min: 1, max: 1 },
    levelMax: 0,
    aroundUuidAssigner: (known) => ({ ...known, allSpeak: () => false }),
  },
  { peerVersions: { min: 1, max: 2 }, levelMax: 2 },
  { peerVersions: { min: 1, max: 3 }, levelMax: 4, zookeeper },
  { peerVersions: { min: 1, max: 4 }, levelMax: 5, zookeeper },
  { peerVersions: { min: 1, max: 4 }, levelMax: 6, zookeeper },
  { peerVersions: { min: 1, max: 4 }, levelMax: 7, zookeeper },
  { peerVersions: { min: 2, max: 4 }, levelMax: 7, zookeeper },
];
export const FIRST_RELEASE = 0;
export const SECOND_RELEASE = 1;
export const THIRD_RELEASE = 2;
export const FOURTH_RELEASE = 3;
export const FIFTH_RELEASE = 4;
export const PRESENT_RELEASE = 5;
export const LAST_RELEASE = RELEASES.length - 1;

/**
 * A data directory as release 0.1 uses it: it neither reads nor writes notes, and refuses a
 * directory that is prepared for a feature level.
 */
export class FirstReleaseStore extends WatchedLogStore implements LogStore {
  override async open(): Promise<RecoveredLog> {
    const found = await super.open();
    if (super.format === 1) return found;
    await this.close();
    throw new LogStoreError('FOLDER_FORMAT_UNKNOWN', `the data directory has format ${super.format}`);
  }

  override get notes(): ReadonlyMap<string, string> {
    return new Map();
  }

  override async note(): Promise<void> {}

  override get format(): number {
    return 1;
  }

  override async raiseFormat(): Promise<void> {}
}

/** A data directory as release 0.2 uses it: it refuses one that is prepared for member lists. */
export class SecondReleaseStore extends WatchedLogStore implements LogStore {
  protected readonly release: number = SECOND_RELEASE;

  override async open(): Promise<RecoveredLog> {
    const found = await super.open();
    if (firstReleaseFor(this.format) <= this.release) return found;
    await this.close();
    throw new LogStoreError('FOLDER_FORMAT_UNKNOWN', `the data directory has format ${this.format}`);
  }
}

/** A data directory as release 0.3 uses it: it refuses one that is prepared for level 5. */
export class ThirdReleaseStore extends SecondReleaseStore {
  protected override readonly release = THIRD_RELEASE;
}

/** A data directory as releases 0.4 to 0.6 use it: they refuse one that is prepared for level 6. */
export class FourthReleaseStore extends SecondReleaseStore {
  protected override readonly release = FOURTH_RELEASE;
}

/** A data directory as releases 0.7 to 0.9 use it: they refuse one that is prepared for level 7. */
export class FifthReleaseStore extends SecondReleaseStore {
  protected override readonly release = FIFTH_RELEASE;
}

/** The earliest release that opens a data directory of this format. */
export function firstReleaseFor(format: number): number {
  return RELEASES.findIndex(({ levelMax = 0 }) => levelMax + 1 >= format);
}

/** Whether a server exited because its release cannot read the data directory. */
export function isFormatUnknown({ cause }: Error): boolean {
  return cause instanceof LogStoreError && cause.code === 'FOLDER_FORMAT_UNKNOWN';
}
