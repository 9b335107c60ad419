import { type Block, compareZxid, endOf, formatZxid, type LogStore, splitOperations, type Zxid } from '@zkl/consensus';
import { argumentError } from '../base/argument-error.ts';

const READ_BYTES = 1024 * 1024;

/** One appended entry, and its position in the log. */
export interface LogEntry {
  readonly zxid: Zxid;
  readonly data: Uint8Array;
}

/** Yields the entries after a zxid, which may be inside a block, up to the end of the log. */
export async function* entriesAfter(store: Pick<LogStore, 'read'>, after: Zxid): AsyncGenerator<LogEntry, void> {
  let read = await store.read(after, READ_BYTES);
  if (read.kind === 'diverged') read = await store.read(read.at, READ_BYTES);
  while (read.kind === 'blocks') {
    const last = read.blocks.at(-1);
    if (last === undefined) return;
    for (const block of read.blocks) {
      for (const [at, data] of entriesIn(block).entries()) {
        const zxid = { epoch: block.epoch, counter: block.firstCounter + at };
        if (compareZxid(zxid, after) > 0) yield { zxid, data };
      }
    }
    read = await store.read(endOf(last), READ_BYTES);
  }
  const fate = read.kind === 'gone' ? 'purged' : 'truncated';
  throw argumentError(`entries after ${formatZxid(after)} were ${fate}, so start from the newest snapshot`);
}

function entriesIn(block: Block): Uint8Array[] {
  try {
    const entries = splitOperations(block.payload);
    if (entries.length === 0 || entries.length === block.count) return entries;
  } catch {
    // `write` accepts any payload, so this is not damage.
  }
  throw argumentError(`the payload at ${formatZxid(endOf(block))} is not a list of entries, so use read()`);
}
