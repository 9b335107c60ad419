import { FileLogStore } from '@zkl/log-store';
import type { Random } from '@zkl/testing/virtual-time';
import type { SimulatedDisk } from '../shared/simulated-disk.ts';
import { WatchedLogStore, type LogStoreEvents } from '../shared/observed-log-store.ts';
import { plantInStore } from './planted-identity.ts';
import { PRESENT_RELEASE, PreviousReleaseStore } from './simulated-releases.ts';
import type { WorldSettings } from './settings.ts';

interface StoreParts {
  readonly disk: SimulatedDisk;
  readonly settings: WorldSettings;
  readonly random: Random;
  readonly release: number;
}

/** The production store of a server, on its simulated disk, as its release uses it. */
export function makeServerStore(parts: StoreParts, events: LogStoreEvents): WatchedLogStore {
  const { disk, settings, random, release } = parts;
  const store = new FileLogStore({
    reuseBuffers: true,
    folder: 'data',
    disk: disk.attach(),
    random: () => random.below(0x1_0000_0000),
    segmentBytes: settings.segmentBytes,
    cacheBytes: settings.cacheBytes,
    logRetainedBytes: settings.logRetainedBytes,
    indexEveryBytes: 1_000,
  });
  const Store = release < PRESENT_RELEASE ? PreviousReleaseStore : WatchedLogStore;
  return new Store(plantInStore(settings.plantedBugs, store), events, settings.plantedBugs);
}
