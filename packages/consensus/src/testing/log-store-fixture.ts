import { expect, type TestContext } from 'vitest';
import { type Block, endOf } from '../core/block.ts';
import { type Zxid, ZXID_ZERO } from '../core/zxid.ts';
import type { LogStore, RecoveredLog } from '../node/ports.ts';
import { BlockMaker, type ComparableBlock, comparableBlock, digest } from './log-samples.ts';

/**
 * The storage for one test of the suite. It starts empty, and persists from one store to the next.
 */
export interface LogStoreData {
  /** Creates an unopened store on this storage. The previous store has been closed. */
  create(): LogStore;
  /** Called at the end of each test, after the last store was closed. */
  dispose(): Promise<void>;
}

/** Defines a test that gets a store of its own, which is empty and open. */
export type StoreTest = (title: string, run: (fixture: StoreFixture, context: TestContext) => Promise<void>) => void;

/** The storage of one test, and the log store that is currently open on it. */
export class StoreFixture {
  readonly maker = new BlockMaker();
  readonly #data: LogStoreData;
  readonly #keepsChunks: boolean;
  #store: LogStore | undefined;
  #recovered: RecoveredLog | undefined;

  /** @param keepsChunks - Whether to keep a snapshot's chunks uncopied, and then overwrite them. */
  constructor(data: LogStoreData, keepsChunks: boolean) {
    this.#keepsChunks = keepsChunks;
    this.#data = data;
  }

  get store(): LogStore {
    if (this.#store === undefined) throw new Error('no store is open');
    return this.#store;
  }

  /** The result of the most recent `open` call. */
  get recovered(): RecoveredLog {
    if (this.#recovered === undefined) throw new Error('no store is open');
    return this.#recovered;
  }

  /** Closes the store and opens another over the same data, as after a restart. */
  async reopen(): Promise<RecoveredLog> {
    await this.#store?.close();
    this.#store = this.#data.create();
    this.#recovered = await this.#store.open();
    return this.#recovered;
  }

  append(...blocks: Block[]): Promise<void> {
    return this.store.write({ blocks });
  }

  /** Reads all blocks after the zxid `after`, in reads of about `maxBytes` each. */
  async readAll(after: Zxid = ZXID_ZERO, maxBytes = 1_000_000): Promise<ComparableBlock[]> {
    const all: Block[] = [];
    for (let from = after; ;) {
      const read = await this.store.read(from, maxBytes);
      if (read.kind !== 'blocks') throw new Error(`reading after ${JSON.stringify(from)} gave ${JSON.stringify(read)}`);
      if (read.blocks.length === 0) return all.map(comparableBlock);
      all.push(...read.blocks);
      from = endOf(read.blocks.at(-1) as Block);
    }
  }

  async readSnapshot(): Promise<{ zxid: Zxid; state: string } | undefined> {
    const reader = await this.store.openSnapshot();
    if (reader === undefined) return undefined;
    const chunks: Uint8Array[] = [];
    for await (const chunk of reader.chunks) chunks.push(this.#keepsChunks ? chunk : Uint8Array.from(chunk));
    await reader.close();
    const bytes = Buffer.concat(chunks);
    for (const chunk of chunks) chunk.fill(0);
    expect(bytes.byteLength).toBe(reader.sizeBytes);
    return { zxid: reader.zxid, state: digest(bytes) };
  }

  async dispose(): Promise<void> {
    await this.#store?.close();
    await this.#data.dispose();
  }
}
