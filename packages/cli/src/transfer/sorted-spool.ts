import { randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { CommandError } from '../output/explain-error.ts';
import { comparePaths } from './subtree-entry.ts';

interface Item {
  readonly path: string;
  readonly data?: Uint8Array | null | undefined;
}

/** A sorted sequence of items in the file, as blocks that are read one at a time. */
interface Run {
  readonly blocks: { readonly position: number; readonly length: number }[];
  lastPath: string;
}

/** The approximate heap size of an item without its path and data. */
const ITEM_BYTES = 256;
const BUFFER_BYTES = 8 * 1024 * 1024;
const BLOCK_BYTES = 64 * 1024;

const sizeOf = ({ path, data }: Item): number => ITEM_BYTES + path.length + (data?.length ?? 0);

/**
 * An external merge sort. It accepts items in any order, and yields them in tree order, any number
 * of times. Items with the same path keep their order. What exceeds the buffer goes to a temporary
 * file, which is unlinked at once, so that no data stays behind if the process is killed.
 */
export class Spool<T extends Item> implements Iterable<T>, Disposable {
  readonly #bufferBytesMax: number;
  readonly #runs: Run[] = [];
  #buffer: T[] = [];
  #bufferBytes = 0;
  #file: number | undefined;
  #fileBytes = 0;

  constructor(bufferBytesMax = BUFFER_BYTES) {
    this.#bufferBytesMax = bufferBytesMax;
  }

  /** @throws CommandError if the temporary file cannot be written. */
  add(item: T): void {
    this.#buffer.push(item);
    this.#bufferBytes += sizeOf(item);
    if (this.#bufferBytes < this.#bufferBytesMax) return;
    try {
      this.#spill();
    } catch (error) {
      const what = `cannot write a temporary file in ${tmpdir()}: ${(error as Error).message}`;
      throw new CommandError('TEMPORARY_FILE', what, 'Free some space there, or set TMPDIR to another directory.');
    }
  }

  [Symbol.iterator](): Iterator<T> {
    return merge([...this.#runs.map((run) => this.#read(run)), this.#sorted().values()]);
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #sorted(): T[] {
    return this.#buffer.sort((a, b) => comparePaths(a.path, b.path));
  }

  #spill(): void {
    const items = this.#sorted();
    let run = this.#runs.at(-1);
    // Input that is already sorted becomes a single run, which needs no merging.
    if (run === undefined || comparePaths(run.lastPath, items[0]!.path) > 0)
      this.#runs.push((run = { blocks: [], lastPath: '' }));
    run.lastPath = items.at(-1)!.path;
    this.#file ??= openTemporaryFile();
    for (let start = 0, end = 0; start < items.length; start = end) {
      for (let bytes = 0; bytes < BLOCK_BYTES && end < items.length; end++) bytes += sizeOf(items[end]!);
      const block = encodeBlock(items.slice(start, end));
      writeFileSync(this.#file, block);
      run.blocks.push({ position: this.#fileBytes, length: block.length });
      this.#fileBytes += block.length;
    }
    this.#buffer = [];
    this.#bufferBytes = 0;
  }

  *#read({ blocks }: Run): Generator<T> {
    for (const { position, length } of blocks) {
      const block = Buffer.allocUnsafe(length);
      if (readSync(this.#file!, block, 0, length, position) < length) throw new Error('A temporary file was truncated');
      yield* decodeBlock(block) as T[];
    }
  }
}

/** Joins the items' data, because Node.js serializes each typed array through a slow callback. */
function encodeBlock(items: readonly Item[]): Uint8Array {
  const values: Uint8Array[] = [];
  const withLengths = items.map((item) => {
    if (!item.data) return item;
    values.push(item.data);
    return { ...item, data: item.data.length };
  });
  return serialize([withLengths, Buffer.concat(values)]);
}

function decodeBlock(block: Uint8Array): unknown[] {
  const [items, { buffer, byteOffset }] = deserialize(block) as [{ data?: unknown }[], Uint8Array];
  let offset = byteOffset;
  for (const item of items) {
    const length = item.data;
    if (typeof length !== 'number') continue;
    item.data = new Uint8Array(buffer, offset, length);
    offset += length;
  }
  return items;
}

function openTemporaryFile(): number {
  const path = join(tmpdir(), `zkl-${randomUUID()}`);
  const file = openSync(path, 'ax+', 0o600);
  unlinkSync(path);
  return file;
}

function merge<T extends Item>(runs: readonly Iterator<T>[]): Iterator<T> {
  if (runs.length === 1) return runs[0]!;
  const middle = runs.length >> 1;
  return mergeTwo(merge(runs.slice(0, middle)), merge(runs.slice(middle)));
}

function* mergeTwo<T extends Item>(earlier: Iterator<T>, later: Iterator<T>): Generator<T> {
  let right = later.next();
  for (let left = earlier.next(); !left.done; left = earlier.next()) {
    for (; !right.done && comparePaths(right.value.path, left.value.path) < 0; right = later.next()) yield right.value;
    yield left.value;
  }
  for (; !right.done; right = later.next()) yield right.value;
}

/**
 * Fills a new spool, and returns `view` of it. The result owns the spool. If `fill` fails, the
 * spool is disposed of.
 */
export async function spooled<T extends Item, U>(
  fill: (spool: Spool<T>) => Promise<void>,
  view: (items: Iterable<T>) => Iterable<U>,
): Promise<Iterable<U> & Disposable> {
  const spool = new Spool<T>();
  try {
    await fill(spool);
  } catch (error) {
    spool[Symbol.dispose]();
    throw error;
  }
  return { [Symbol.iterator]: () => view(spool)[Symbol.iterator](), [Symbol.dispose]: () => spool[Symbol.dispose]() };
}

/** Like {@link spooled}, for items that need no view. */
export function sorted<T extends Item>(fill: (spool: Spool<T>) => Promise<void>): Promise<Iterable<T> & Disposable> {
  return spooled<T, T>(fill, (items) => items);
}
