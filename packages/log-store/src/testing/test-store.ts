import { buffer } from 'node:stream/consumers';
import { BlockMaker, type ComparableBlock, comparableBlock, digest, pattern } from '@zkl/consensus/testing';
import { endOf, type Block, type LogStore, type RecoveredLog, type Zxid } from '@zkl/consensus';
import { FileLogStore } from '../file-log-store.ts';
import type { MemoryDisk } from '../disk/memory-disk.ts';
import type { FileLogStoreOptions } from '../options.ts';

/** Test helpers: an in-memory store with tiny segments, and functions that read its contents. */

export const DIRECTORY = '/data';

export const TINY = { segmentBytes: 4096, cacheBytes: 0, logRetainedBytes: 1, indexEveryBytes: 512 };

export function storeOn(device: MemoryDisk, options: Partial<FileLogStoreOptions> = {}): FileLogStore {
  return new FileLogStore({ folder: DIRECTORY, disk: device.attach(), ...TINY, random: counting(), ...options });
}

/** Returns a deterministic generator of distinct salts. */
function counting(): () => number {
  let count = 0x1234_5678;
  return () => {
    count = (Math.imul(count, 1_664_525) + 1_013_904_223) >>> 0;
    return count;
  };
}

/** Everything that can be read from an open store. */
export interface Contents {
  readonly recovered: RecoveredLog;
  readonly blocks: readonly ComparableBlock[];
  readonly snapshot: { readonly zxid: Zxid; readonly state: string } | undefined;
}

/** Opens a store on the device and reads everything from it. The store is left open. */
export async function openAndRead(
  device: MemoryDisk,
  options: Partial<FileLogStoreOptions> = {},
): Promise<Contents & { store: FileLogStore }> {
  const store = storeOn(device, options);
  const recovered = await store.open();
  return {
    store,
    recovered,
    blocks: (await readBlocks(store, recovered.firstZxid)).map(comparableBlock),
    snapshot: await readSnapshot(store),
  };
}

export async function readBlocks(store: LogStore, after: Zxid): Promise<Block[]> {
  const blocks: Block[] = [];
  for (let from = after; ;) {
    const read = await store.read(from, 1_000_000);
    if (read.kind !== 'blocks') throw new Error(`reading gave ${read.kind}`);
    if (read.blocks.length === 0) return blocks;
    blocks.push(...read.blocks);
    from = endOf(read.blocks.at(-1) as Block);
  }
}

export async function readSnapshot(store: LogStore): Promise<Contents['snapshot']> {
  const reader = await store.openSnapshot();
  if (reader === undefined) return undefined;
  return { zxid: reader.zxid, state: digest(await buffer(reader.chunks)) };
}

/** Fills a store with several segments, a truncation, two epochs, hard states and two snapshots. */
export async function fillDirectory(device: MemoryDisk): Promise<Contents> {
  const store = storeOn(device);
  await store.open();
  const maker = new BlockMaker();
  await store.write({ blocks: [maker.next()], hardState: { acceptedEpoch: 1, currentEpoch: 1 } });
  await store.write({ blocks: maker.several(3, { payloadBytes: 40 }) });
  await store.saveSnapshot(maker.last, [pattern(60, 1)]);
  const base = maker.last;
  await store.write({ blocks: maker.several(2, { payloadBytes: 50 }) });
  maker.goOnFrom(base);
  await store.write({
    truncateTo: base,
    blocks: maker.several(2, { epoch: 2, payloadBytes: 60 }),
    hardState: { acceptedEpoch: 2, currentEpoch: 2 },
  });
  await store.write({ blocks: maker.several(2, { payloadBytes: 560 }) });
  await store.saveSnapshot(maker.last, [pattern(90, 2)]);
  for (let count = 1; count <= 4; count += 1) await store.write({ blocks: maker.several(count, { payloadBytes: 30 }) });
  await store.close();
  const contents = await openAndRead(device);
  await contents.store.close();
  return contents;
}
