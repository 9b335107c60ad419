import {
  compareZxid,
  endOf,
  follows,
  formatZxid,
  maxZxid,
  prevOf,
  ZXID_ZERO,
  type Block,
  type Zxid,
} from '@zkl/consensus';
import { isBlank } from '../base/bytes.ts';
import { type Disk, readWholeFile } from '../disk/disk.ts';
import { SEGMENT_HEADER_BYTES } from '../base/format.ts';
import { decodeSegmentHeader } from './segment-header.ts';
import { comparePosition, type LogPosition, type SegmentFile } from './segment-file.ts';
import { type ScannedFrame, scanSegment, type SegmentTail } from './segment-scan.ts';
import type { LogIndex } from './log-index.ts';

/**
 * The maximum padding for a segment file that is shorter than its header claims. It limits the
 * allocation, because the claimed size could be anything.
 */
const PAD_BYTES_MAX = 1024 * 1024;

/** The result of scanning one segment file. */
export interface ScannedSegment {
  readonly name: string;
  readonly sequence: number;
  /** Undefined if the segment's header is unreadable. */
  readonly file: SegmentFile | undefined;
  /**
   * True if the file has its full size and only zeros after its frames, so it can be appended to.
   */
  readonly open: boolean;
  /** The offset of the segment's last intact frame, or undefined if it has none. */
  readonly lastFrameAt: number | undefined;
  readonly frames: number;
  readonly blocks: number;
  readonly writes: number;
  /** The first and the last zxid of the blocks in the file, including blocks truncated later. */
  readonly first: Zxid | undefined;
  readonly last: Zxid | undefined;
  readonly epochs: readonly number[];
  readonly tail: SegmentTail;
}

/**
 * Unreadable log data that may have been acknowledged: everything from `offset` in the segment on.
 */
export interface LogFault {
  readonly segment: ScannedSegment;
  readonly reason: string;
  /** The whole blocks at the beginning of the unreadable frame. */
  readonly blocks: readonly Block[];
}

export interface LogScan {
  /** The segments, in order of their sequence numbers. */
  readonly segments: readonly ScannedSegment[];
  readonly fault: LogFault | undefined;
  /** The segment whose last append was interrupted by a crash. Undefined if there is a `fault`. */
  readonly torn: ScannedSegment | undefined;
  /**
   * True if the log has at least one valid frame. Only then does the index know where the log
   * starts.
   */
  readonly started: boolean;
  readonly committed: Zxid;
  readonly epochMax: number;
  readonly truncations: readonly Truncation[];
}

export interface Truncation {
  readonly position: LogPosition;
  readonly to: Zxid;
}

/** Receives each block and each truncation that the scan finds, in log order. */
export interface ScanListener {
  /** The block's `payload` and `record` are valid only during the call. */
  onBlock(block: Block): void;
  onTruncate(to: Zxid): void;
}

/**
 * Reads the segments in order, fills the index `map`, and determines where the valid log ends and
 * why. It changes nothing on disk.
 */
export async function scanLog(
  disk: Disk,
  directory: string,
  names: readonly { readonly name: string; readonly sequence: number }[],
  map: LogIndex,
  listener: ScanListener,
): Promise<LogScan> {
  const scanner = new Scanner(map, listener);
  for (const { name, sequence } of names) await scanner.segment(disk, directory, name, sequence);
  return scanner.result();
}

class Scanner {
  readonly #map: LogIndex;
  readonly #listener: ScanListener;
  readonly #segments: ScannedSegment[] = [];
  readonly #truncations: Truncation[] = [];
  #fault: LogFault | undefined;
  #torn: ScannedSegment | undefined;
  #started = false;
  #committed: Zxid = ZXID_ZERO;
  #epochMax = 0;
  /** Holds one segment after another. Separate buffers would add up until V8 frees them. */
  #buffer: ArrayBufferLike | undefined;

  constructor(map: LogIndex, listener: ScanListener) {
    this.#map = map;
    this.#listener = listener;
  }

  async segment(disk: Disk, directory: string, name: string, sequence: number): Promise<void> {
    const path = `${directory}/${name}`;
    // Read the header first, and then the whole segment at once, which is fastest and bounded in
    // size.
    const { bytes: head, size } = await readHead(disk, path);
    const header = decodeSegmentHeader(head, sequence);
    if (header === undefined) {
      this.#add(unreadable(name, sequence));
      return;
    }
    // Pad a truncated file with zeros, like its unused space, so that the scan can read past its
    // end.
    const { bytes } = await readWholeFile(disk, path, Math.min(header.sizeBytes, size + PAD_BYTES_MAX), this.#buffer);
    // Compare the two reads of the header. A misdirected read that returns zeros instead of frames
    // would otherwise look like an empty segment (node simulation, seeds 60369 and 30891).
    if (bytes.subarray(0, head.byteLength).some((byte, at) => byte !== head[at])) {
      this.#add(unreadable(name, sequence));
      return;
    }
    const file: SegmentFile = { id: header, path, end: SEGMENT_HEADER_BYTES, sizeBytes: size };
    const tally = new Tally();
    // Frames after a fault or a torn write are not added to the log. They are only counted, so that
    // recovery can preserve them.
    const halted = this.#fault !== undefined || this.#torn !== undefined;
    const scan = scanSegment(bytes, header, (frame) => {
      const fault = halted ? undefined : this.#frame(file, frame);
      if (fault === undefined) tally.add(frame);
      return fault;
    });
    file.end = scan.end;
    const open = size >= header.sizeBytes && isBlank(bytes, scan.end, bytes.byteLength);
    const { lastFrameAt, frames, tail } = scan;
    // The blocks salvaged from a broken frame are views of the buffer, and outlive the scan.
    this.#buffer = tail.kind !== 'clean' && tail.blocks.length > 0 ? undefined : bytes.buffer;
    this.#add({ name, sequence, file, open, lastFrameAt, frames, ...tally.result(), tail });
  }

  result(): LogScan {
    return {
      segments: this.#segments,
      fault: this.#fault,
      torn: this.#fault === undefined ? this.#torn : undefined,
      started: this.#started,
      committed: this.#committed,
      epochMax: this.#epochMax,
      truncations: this.#truncations,
    };
  }

  #add(segment: ScannedSegment): void {
    this.#segments.push(segment);
    if (this.#fault !== undefined) return;
    if (this.#torn !== undefined) {
      // Only the last write can be torn. If a later segment has data, the torn frame was once
      // durable, so it is damage.
      if (segment.frames === 0 && segment.tail.kind === 'clean') return;
      const reason = `${reasonOf(this.#torn)}, and the log goes on in ${segment.name}`;
      this.#fault = faultOf(this.#torn, reason);
    } else if (segment.tail.kind === 'damaged') this.#fault = faultOf(segment, reasonOf(segment));
    else if (segment.tail.kind === 'torn') this.#torn = segment;
  }

  /**
   * Validates a whole frame, and then applies its truncation and blocks. Returns the fault, if any.
   */
  #frame(file: SegmentFile, frame: ScannedFrame): string | undefined {
    const fault = this.#frameFault(frame);
    if (fault !== undefined) return fault;
    if (frame.truncateTo !== undefined) this.#truncate(file, frame.offset, frame.truncateTo);
    const [first] = frame.blocks;
    const last = frame.blocks.at(-1);
    if (first === undefined || last === undefined) return undefined;
    if (!this.#started) this.#map.reset(prevOf(first));
    this.#started = true;
    this.#map.append(file, frame.offset, frame.next, prevOf(first), endOf(last));
    for (const block of frame.blocks) this.#block(block);
    return undefined;
  }

  #frameFault(frame: ScannedFrame): string | undefined {
    const { truncateTo, blocks } = frame;
    if (truncateTo !== undefined && this.#started && compareZxid(truncateTo, this.#map.last) > 0) {
      return `it cuts the log at ${formatZxid(truncateTo)}, where it never was`;
    }
    const [first] = blocks;
    if (first === undefined) return undefined;
    let last = truncateTo ?? (this.#started ? this.#map.last : prevOf(first));
    for (const block of blocks) {
      if (!follows(block, last))
        return `a block follows on ${formatZxid(prevOf(block))}, but the log ends at ${formatZxid(last)}`;
      if (compareZxid(endOf(block), last) <= 0) return 'a block ends before it begins';
      last = endOf(block);
    }
    return undefined;
  }

  #truncate(file: SegmentFile, offset: number, to: Zxid): void {
    if (!this.#started) this.#map.reset(to);
    this.#started = true;
    this.#map.truncate(to);
    this.#listener.onTruncate(to);
    this.#truncations.push({ position: { sequence: file.id.sequence, offset }, to });
  }

  #block(block: Block): void {
    this.#committed = maxZxid(this.#committed, { epoch: block.committedEpoch, counter: block.committedCounter });
    this.#epochMax = Math.max(this.#epochMax, block.epoch);
    this.#listener.onBlock(block);
  }
}

/** Counts the blocks, writes and epochs in a segment. */
class Tally {
  #blocks = 0;
  #writes = 0;
  #first: Zxid | undefined;
  #last: Zxid | undefined;
  readonly #epochs = new Set<number>();

  add(frame: ScannedFrame): void {
    for (const block of frame.blocks) {
      this.#blocks += 1;
      this.#writes += block.count;
      this.#first ??= { epoch: block.epoch, counter: block.firstCounter };
      this.#last = endOf(block);
      this.#epochs.add(block.epoch);
    }
  }

  result(): Pick<ScannedSegment, 'blocks' | 'writes' | 'first' | 'last' | 'epochs'> {
    return {
      blocks: this.#blocks,
      writes: this.#writes,
      first: this.#first,
      last: this.#last,
      epochs: [...this.#epochs],
    };
  }
}

async function readHead(disk: Disk, path: string): Promise<{ bytes: Uint8Array; size: number }> {
  const file = await disk.open(path, 'read');
  try {
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    await file.read(bytes, 0);
    return { bytes, size: await file.size() };
  } finally {
    await file.close();
  }
}

function unreadable(name: string, sequence: number): ScannedSegment {
  const tail: SegmentTail = { kind: 'damaged', reason: 'both copies of its header are unreadable', blocks: [] };
  return {
    name,
    sequence,
    file: undefined,
    open: false,
    lastFrameAt: undefined,
    frames: 0,
    ...new Tally().result(),
    tail,
  };
}

function reasonOf(segment: ScannedSegment): string {
  return segment.tail.kind === 'clean' ? '' : `${segment.name}: ${segment.tail.reason}`;
}

function faultOf(segment: ScannedSegment, reason: string): LogFault {
  const blocks = segment.tail.kind === 'clean' ? [] : segment.tail.blocks;
  return { segment, reason, blocks };
}

/** Whether the scanned log ends before `mark`, a position up to which it is known to be durable. */
export function endsBefore(segments: readonly ScannedSegment[], mark: LogPosition): boolean {
  if (mark.sequence === 0) return false;
  const found = segments.find((segment) => segment.sequence === mark.sequence);
  if (found?.file !== undefined) return comparePosition({ sequence: found.sequence, offset: found.file.end }, mark) < 0;
  // A missing segment is no loss if a later one exists: it was purged, replaced or set aside.
  return !segments.some((segment) => segment.sequence > mark.sequence);
}
