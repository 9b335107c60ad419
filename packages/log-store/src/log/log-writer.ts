import type { Block, Zxid } from '@zkl/consensus';
import { alignUp } from '../base/bytes.ts';
import type { Disk, DiskFile } from '../disk/disk.ts';
import { directoryLost, diskError, invariant, isDiskFull, systemCodeOf } from '../base/errors.ts';
import { CONTROL_RESERVE_BYTES, FRAME_HEADER_BYTES, SEGMENT_HEADER_BYTES } from '../base/format.ts';
import { bodyThatFits, encodeFrame, frameBytes, nextFrameAt } from './frame.ts';
import { PreallocationPacer } from './preallocation-pacer.ts';
import { recordOf } from './record.ts';
import { createSegment, type LogPosition, type SegmentFile } from './segment-file.ts';

export interface LogWriterOptions {
  readonly disk: Disk;
  readonly folder: string;
  readonly segmentBytes: number;
  /** Returns a random uint32, for the salts of new segments. */
  readonly random: () => number;
}

/** The blocks that are written to a log segment together, as one frame. */
interface Group {
  readonly segment: SegmentFile;
  readonly blocks: readonly Block[];
  readonly bodyBytes: number;
  readonly truncateTo: Zxid | undefined;
}

/**
 * The frames of one write, with their disk space already allocated, so that writing cannot fail
 * with ENOSPC.
 */
export type WritePlan = readonly Group[];

/** Called for each frame once it is durable. */
export type FrameWritten = (frame: {
  readonly segment: SegmentFile;
  readonly offset: number;
  readonly next: number;
  readonly blocks: readonly Block[];
  readonly truncateTo: Zxid | undefined;
}) => void;

/**
 * The initial and the maximum size of the reused buffer in which frames are encoded. Allocating a
 * new buffer costs much more than the copy.
 */
const SCRATCH_BYTES = 262_144;
const SCRATCH_BYTES_MAX = 8_388_608;

/**
 * Appends frames to the active segment, and preallocates the next segment in the background. A full
 * disk is therefore detected before a write starts, and a rollover only has to open a file.
 */
export class LogWriter {
  readonly #options: LogWriterOptions;
  #active: SegmentFile;
  #file: DiskFile;
  /** The preallocated empty segments, in order. */
  readonly #ready: SegmentFile[];
  #nextSequence: number;
  #preparing: Promise<void> | undefined;
  #pace: PreallocationPacer | undefined;
  #isClosing = false;
  /** The offset in the active segment from which the next segment is preallocated. */
  #prepareFrom: number;
  #backgroundError: Error | undefined;
  #scratch = new Uint8Array(SCRATCH_BYTES);

  private constructor(
    options: LogWriterOptions,
    active: SegmentFile,
    file: DiskFile,
    ready: SegmentFile[],
    nextSequence: number,
  ) {
    this.#options = options;
    this.#active = active;
    this.#file = file;
    this.#ready = ready;
    this.#nextSequence = nextSequence;
    this.#prepareFrom = active.end;
  }

  /**
   * Opens the log for appending: in `active`, or else the first of `ready`, or else a new segment.
   */
  static async start(
    options: LogWriterOptions,
    found: { readonly active: SegmentFile | undefined; readonly ready: SegmentFile[]; readonly nextSequence: number },
  ): Promise<LogWriter> {
    let { nextSequence } = found;
    const ready = [...found.ready];
    let active = found.active ?? ready.shift();
    active ??= await makeSegment(options, nextSequence++, options.segmentBytes);
    return new LogWriter(options, active, await options.disk.open(active.path, 'durable'), ready, nextSequence);
  }

  /** The end of the log in its files. Everything before this position is durable. */
  get position(): LogPosition {
    return { sequence: this.#active.id.sequence, offset: this.#active.end };
  }

  get active(): SegmentFile {
    return this.#active;
  }

  get ready(): readonly SegmentFile[] {
    return this.#ready;
  }

  /**
   * Allocates space for a truncation and the blocks after it. They almost always fit into one
   * frame.
   *
   * @throws LogStoreError DISK_FULL if a new segment is needed but does not fit. Nothing is
   *   written.
   */
  plan(blocks: readonly Block[], truncateTo: Zxid | undefined): WritePlan | Promise<WritePlan> {
    this.#checkBackground();
    if (blocks.length === 0 && truncateTo === undefined) return [];
    let bodyBytes = 0;
    for (const block of blocks) bodyBytes += recordOf(block).byteLength;
    const reserve = blocks.length === 0 ? 0 : CONTROL_RESERVE_BYTES;
    const room = this.#active.id.sizeBytes - this.#active.end - reserve;
    if (frameBytes(bodyBytes) <= room) return [{ segment: this.#active, blocks, bodyBytes, truncateTo }];
    return this.#planInNewSegments(blocks, truncateTo);
  }

  /**
   * Writes the planned frames in order. A failure is fatal, because it is unknown what is durable.
   */
  async write(plan: WritePlan, written: FrameWritten): Promise<void> {
    for (const group of plan) {
      if (group.segment !== this.#active) await this.switchTo(group.segment);
      const offset = this.#active.end;
      await this.#file.write(this.#encode(group, offset), offset);
      const next = nextFrameAt(offset, group.bodyBytes);
      this.#active.end = next;
      written({ segment: group.segment, offset, next, blocks: group.blocks, truncateTo: group.truncateTo });
    }
    this.#pace?.grown(this.#active.end);
    if (this.#active.end >= this.#prepareFrom && this.#ready.length === 0) this.#prepare();
  }

  /**
   * Returns an empty segment with a higher number than all used ones, to be passed to `switchTo`.
   */
  async freshSegment(): Promise<SegmentFile> {
    const [segment] = await this.#acquire([this.#options.segmentBytes]);
    invariant(segment !== undefined, 'no segment was acquired');
    return segment;
  }

  /** Continues the log in a preallocated segment, and deletes any preallocated ones before it. */
  async switchTo(segment: SegmentFile): Promise<void> {
    const file = await this.#options.disk.open(segment.path, 'durable');
    const old = this.#file;
    this.#file = file;
    this.#active = segment;
    this.#prepareFrom = segment.end;
    await old.close();
    let passed = this.#ready.shift();
    while (passed !== undefined && passed !== segment) {
      await this.#options.disk.remove(passed.path);
      passed = this.#ready.shift();
    }
    invariant(passed === segment, 'the log continued in a segment that was not ready');
  }

  /**
   * Closes the log, and abandons any preallocation, which could take longer than a leader election.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    this.#pace?.abandon();
    await this.#preparing;
    await this.#file.close();
  }

  async #planInNewSegments(blocks: readonly Block[], truncateTo: Zxid | undefined): Promise<WritePlan> {
    const usable = this.#options.segmentBytes - SEGMENT_HEADER_BYTES - CONTROL_RESERVE_BYTES;
    const groups = splitIntoGroups(blocks, bodyThatFits(usable));
    const segments = await this.#acquire(groups.map((group) => this.#segmentSizeFor(group.bodyBytes)));
    return groups.map((group, at) => ({
      ...group,
      segment: segments[at] as SegmentFile,
      truncateTo: at === 0 ? truncateTo : undefined,
    }));
  }

  /** Returns the segment size for a frame. An oversized block gets a larger segment of its own. */
  #segmentSizeFor(bodyBytes: number): number {
    const needed = SEGMENT_HEADER_BYTES + alignUp(frameBytes(bodyBytes), FRAME_HEADER_BYTES) + CONTROL_RESERVE_BYTES;
    return Math.max(this.#options.segmentBytes, needed);
  }

  /**
   * Finds or creates an empty segment for each size. Those created stay in `#ready` even on
   * failure.
   */
  async #acquire(sizes: readonly number[]): Promise<SegmentFile[]> {
    await this.#prepared();
    this.#checkBackground();
    const acquired: SegmentFile[] = [];
    let at = 0;
    for (const size of sizes) {
      while (at < this.#ready.length && (this.#ready[at] as SegmentFile).id.sizeBytes < size) at += 1;
      if (at === this.#ready.length) this.#ready.push(await makeSegment(this.#options, this.#nextSequence++, size));
      acquired.push(this.#ready[at] as SegmentFile);
      at += 1;
    }
    return acquired;
  }

  /** Finishes the preallocation in progress, if any, at full speed. */
  async #prepared(): Promise<void> {
    this.#pace?.hurry();
    await this.#preparing;
  }

  #prepare(): void {
    if (this.#preparing !== undefined) return;
    this.#preparing = this.#prepareNext();
  }

  async #prepareNext(): Promise<void> {
    const { segmentBytes } = this.#options;
    this.#pace = new PreallocationPacer(this.#active.end, this.#active.id.sizeBytes);
    try {
      this.#ready.push(await makeSegment(this.#options, this.#nextSequence++, segmentBytes, this.#pace));
    } catch (error) {
      if (this.#isClosing) return;
      // A full disk is not an error yet, because the active segment still has space. Retry after
      // another eighth of the segment, instead of on every write.
      if (isDiskFull(error)) {
        this.#prepareFrom = this.#active.end + Math.floor(this.#active.id.sizeBytes / 8);
      } else this.#backgroundError = diskError('allocating the next log segment', error);
    } finally {
      this.#preparing = undefined;
      this.#pace = undefined;
    }
  }

  #checkBackground(): void {
    if (this.#backgroundError !== undefined) throw this.#backgroundError;
  }

  /**
   * Encodes a frame into one buffer, because copying is cheaper than a writev of many small
   * buffers.
   */
  #encode(group: Group, offset: number): Uint8Array {
    const size = frameBytes(group.bodyBytes);
    const target = this.#bufferFor(size);
    encodeFrame(target, group.segment.id, offset, group.blocks.map(recordOf), group.truncateTo);
    return target;
  }

  /** Returns a buffer of `bytes`. It can be reused, because only one write runs at a time. */
  #bufferFor(bytes: number): Uint8Array {
    if (bytes > SCRATCH_BYTES_MAX) return new Uint8Array(bytes);
    if (bytes > this.#scratch.byteLength) {
      this.#scratch = new Uint8Array(Math.min(SCRATCH_BYTES_MAX, Math.max(bytes, 2 * this.#scratch.byteLength)));
    }
    return this.#scratch.subarray(0, bytes);
  }
}

async function makeSegment(
  options: LogWriterOptions,
  sequence: number,
  sizeBytes: number,
  pace?: PreallocationPacer,
): Promise<SegmentFile> {
  const header = { sequence, saltLow: options.random(), saltHigh: options.random(), sizeBytes };
  try {
    return await createSegment(options.disk, options.folder, header, pace);
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') throw directoryLost(options.folder);
    throw diskError('allocating the next log segment', error);
  }
}

/**
 * Splits blocks into groups of at most `maxBytes` of records. A larger block forms its own group.
 */
function splitIntoGroups(blocks: readonly Block[], maxBytes: number): { blocks: Block[]; bodyBytes: number }[] {
  const groups: { blocks: Block[]; bodyBytes: number }[] = [{ blocks: [], bodyBytes: 0 }];
  for (const block of blocks) {
    const bytes = recordOf(block).byteLength;
    const group = groups.at(-1);
    invariant(group !== undefined, 'a write must have at least one group of blocks');
    if (group.blocks.length === 0 || group.bodyBytes + bytes <= maxBytes) {
      group.blocks.push(block);
      group.bodyBytes += bytes;
    } else groups.push({ blocks: [block], bodyBytes: bytes });
  }
  return groups;
}
