import { endOf, endsAfter, follows, prevOf, type Block, type LogRead, type Zxid } from '@zkl/consensus';
import type { Disk, DiskFile } from '../disk/disk.ts';
import { LogStoreError, systemCodeOf } from '../base/errors.ts';
import { FRAME_HEADER_BYTES } from '../base/format.ts';
import { nextFrameAt, readFrameBody, readFrameHeader } from './frame.ts';
import type { LogIndex, Run } from './log-index.ts';
import { RECORD_HEADER_BYTES } from '../base/format.ts';

const WINDOW_BYTES_MIN = 65_536;
const WINDOW_BYTES_MAX = 4 * 1024 * 1024;

interface Frame {
  readonly path: string;
  readonly offset: number;
  /** The offset of the following frame. */
  readonly next: number;
  readonly blocks: readonly Block[];
}

/**
 * The frame in which the last read has stopped. Without it, each read of a part of a large frame
 * would verify the whole frame again, and its blocks would keep another copy of it in memory.
 * Frames never change, and segment files are never reused, so it cannot be outdated.
 */
export interface ReadAhead {
  frame?: Frame | undefined;
}

/**
 * Reads and verifies the blocks after the zxid `after`, which must be within the log.
 *
 * @throws LogStoreError LOG_DAMAGED if a frame has become corrupt since the store was opened.
 */
export async function readFromDisk(
  disk: Disk,
  map: LogIndex,
  after: Zxid,
  maxBytes: number,
  ahead: ReadAhead = {},
): Promise<LogRead> {
  const found = map.locate(after);
  if (found === undefined) return { kind: 'blocks', blocks: [] };
  // Copy the runs, because the index may change while the files are being read.
  const runs = map.runs.slice(found.at).map((run) => ({ ...run, index: run.index.slice(0, 1) }));
  const collected: Block[] = [];
  let offset = found.offset;
  let bytes = 0;
  for (const run of runs) {
    for await (const block of blocksOf(disk, run, offset, maxBytes, ahead)) {
      if (!endsAfter(block, after)) continue;
      const previous = collected.at(-1);
      if (previous === undefined && !follows(block, after)) return { kind: 'diverged', at: prevOf(block) };
      if (previous !== undefined && !follows(block, endOf(previous)))
        throw damaged(run, offset, 'the blocks of the frame are not consecutive');
      bytes += RECORD_HEADER_BYTES + block.payload.byteLength;
      if (previous !== undefined && bytes > maxBytes) return { kind: 'blocks', blocks: collected };
      collected.push(block);
      if (bytes >= maxBytes) return { kind: 'blocks', blocks: collected };
    }
    offset = runs[runs.indexOf(run) + 1]?.index[0]?.offset ?? 0;
  }
  return { kind: 'blocks', blocks: collected };
}

/** Yields the valid blocks of one run, starting with the frame at the offset `from`. */
async function* blocksOf(
  disk: Disk,
  run: Run,
  from: number,
  maxBytes: number,
  ahead: ReadAhead,
): AsyncGenerator<Block, void> {
  const window = new Window(run, await disk.open(run.segment.path, 'read'), maxBytes);
  try {
    const kept = ahead.frame?.path === run.segment.path ? ahead.frame : undefined;
    let offset = from;
    while (offset < run.end) {
      const frame = kept?.offset === offset ? kept : await readFrame(window, run, offset);
      for (const block of frame.blocks) {
        if (endsAfter(block, run.last)) return;
        ahead.frame = frame;
        yield block;
        ahead.frame = undefined;
      }
      offset = frame.next;
    }
  } finally {
    await window.close();
  }
}

async function readFrame(window: Window, run: Run, offset: number): Promise<Frame> {
  const head = await window.at(offset, FRAME_HEADER_BYTES);
  const header = readFrameHeader(head.bytes, head.at, run.segment.id, offset);
  if (header === undefined || header === 'elsewhere') throw damaged(run, offset, 'the frame header is invalid');
  const frame = await window.at(offset, FRAME_HEADER_BYTES + header.bodyBytes);
  const { blocks, fault } = readFrameBody(frame.bytes, frame.at, header);
  if (fault !== undefined) throw damaged(run, offset, fault);
  return { path: run.segment.path, offset, next: nextFrameAt(offset, header.bodyBytes), blocks };
}

/**
 * A read buffer that slides forward over a segment file. Each refill allocates a new buffer,
 * because the decoded blocks are views of it.
 */
class Window {
  readonly #run: Run;
  readonly #file: DiskFile;
  readonly #size: number;
  #bytes: Uint8Array = new Uint8Array(0);
  #start = 0;

  constructor(run: Run, file: DiskFile, wantedBytes: number) {
    this.#run = run;
    this.#file = file;
    this.#size = Math.min(Math.max(wantedBytes + FRAME_HEADER_BYTES, WINDOW_BYTES_MIN), WINDOW_BYTES_MAX);
  }

  /** Returns a buffer with at least `length` bytes from the file position `offset`. */
  async at(offset: number, length: number): Promise<{ bytes: Uint8Array; at: number }> {
    const have = this.#start <= offset && offset + length <= this.#start + this.#bytes.byteLength;
    if (!have) await this.#load(offset, length);
    return { bytes: this.#bytes, at: offset - this.#start };
  }

  async #load(offset: number, length: number): Promise<void> {
    if (offset + length > this.#run.end) throw damaged(this.#run, offset, 'the frame length is invalid');
    const bytes = new Uint8Array(Math.min(Math.max(this.#size, length), this.#run.end - offset));
    const count = await this.#read(bytes, offset);
    if (count < length) throw damaged(this.#run, offset, 'the file is truncated');
    this.#bytes = bytes;
    this.#start = offset;
  }

  async #read(bytes: Uint8Array, offset: number): Promise<number> {
    try {
      return await this.#file.read(bytes, offset);
    } catch (error) {
      if (systemCodeOf(error) === 'EIO') throw damaged(this.#run, offset, 'the disk reported a read error', error);
      throw error;
    }
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function damaged(run: Run, offset: number, why: string, cause?: unknown): LogStoreError {
  return new LogStoreError(
    'LOG_DAMAGED',
    `The log ${run.segment.path} is damaged at offset ${offset}: ${why}. Restart the server to repair the log from the other servers.`,
    { cause },
  );
}
