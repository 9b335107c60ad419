import type { HardState } from '@zkl/consensus';
import { checksum, getUint53, setUint53, viewOf } from '../base/bytes.ts';
import { type Disk, type DiskFile, readWholeFile, writeAtomically } from '../disk/disk.ts';
import {
  END_MARK,
  HARD_STATE_FILE,
  HARD_STATE_FILE_BYTES,
  HARD_STATE_MAGIC,
  HARD_STATE_SLOT_AT,
  HARD_STATE_SLOT_BYTES,
} from '../base/format.ts';
import type { LogPosition } from '../log/segment-file.ts';

/**
 * The file with the hard state (the promised and adopted epochs): one record, stored in two slots.
 *
 * A write updates one slot and, once that is durable, the other. If writes alternated between the
 * slots instead, an unreadable slot could be either a harmless torn write or a corrupted promise
 * that peers rely on, and recovery could not tell which. With both slots written, any readable slot
 * is at least as new as everything acknowledged. Only two unreadable slots are damage. The cost is
 * one more small write per election.
 *
 * Each record also stores how far the log was durable. A log that ends earlier is damaged, even if
 * its end looks clean.
 *
 * The byte offsets in a slot:
 *
 *     0 magic, 4 CRC of the rest, 8 write number, 16 accepted epoch, 20 current epoch,
 *     24 segment sequence and 32 offset of the log's end, 60 end mark
 */
export interface HardStateRecord extends HardState {
  /** Incremented on each write, so the record with the higher number is newer. */
  readonly number: number;
  readonly logEnd: LogPosition;
}

export interface HardStateSlots {
  readonly slots: readonly (HardStateRecord | undefined)[];
  /** The newest record of the hard state file (the stored epochs) with a valid checksum. */
  readonly newest: HardStateRecord | undefined;
  /** False if a slot is unreadable, or older than the other. */
  readonly whole: boolean;
}

export const HARD_STATE_ZERO: HardStateRecord = {
  number: 0,
  acceptedEpoch: 0,
  currentEpoch: 0,
  logEnd: { sequence: 0, offset: 0 },
};

/** Reads both slots of the hard state file. Rejects with ENOENT if the file does not exist. */
export async function readHardState(disk: Disk, directory: string): Promise<HardStateSlots> {
  const { bytes } = await readWholeFile(disk, `${directory}/${HARD_STATE_FILE}`, HARD_STATE_FILE_BYTES);
  return decodeSlots(bytes);
}

export function decodeSlots(bytes: Uint8Array): HardStateSlots {
  const slots = HARD_STATE_SLOT_AT.map((at) => decodeSlot(bytes.subarray(at, at + HARD_STATE_SLOT_BYTES)));
  const [first, second] = slots;
  const newest = first !== undefined && (second === undefined || first.number >= second.number) ? first : second;
  return { slots, newest, whole: first !== undefined && first.number === second?.number };
}

/** Atomically creates or replaces the hard state file, with the same record in both slots. */
export async function createHardState(disk: Disk, directory: string, record: HardStateRecord): Promise<void> {
  const bytes = new Uint8Array(HARD_STATE_FILE_BYTES);
  for (const at of HARD_STATE_SLOT_AT) bytes.set(encodeSlot(record), at);
  await writeAtomically(disk, directory, HARD_STATE_FILE, bytes);
}

/** The open hard state file of a running store. */
export class HardStateFile {
  readonly #file: DiskFile;
  #newest: HardStateRecord;

  private constructor(file: DiskFile, newest: HardStateRecord) {
    this.#file = file;
    this.#newest = newest;
  }

  static async open(disk: Disk, directory: string, newest: HardStateRecord): Promise<HardStateFile> {
    return new HardStateFile(await disk.open(`${directory}/${HARD_STATE_FILE}`, 'durable'), newest);
  }

  get acceptedEpoch(): number {
    return this.#newest.acceptedEpoch;
  }

  /** Writes the hard state, and resolves when both slots are durable. */
  async write(hardState: HardState, logEnd: LogPosition): Promise<void> {
    const { acceptedEpoch, currentEpoch } = hardState;
    const record: HardStateRecord = { number: this.#newest.number + 1, acceptedEpoch, currentEpoch, logEnd };
    const slot = encodeSlot(record);
    for (const at of HARD_STATE_SLOT_AT) await this.#file.write(slot, at);
    this.#newest = record;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}

function encodeSlot(record: HardStateRecord): Uint8Array {
  const bytes = new Uint8Array(HARD_STATE_SLOT_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, HARD_STATE_MAGIC, true);
  setUint53(view, 8, record.number);
  view.setUint32(16, record.acceptedEpoch, true);
  view.setUint32(20, record.currentEpoch, true);
  setUint53(view, 24, record.logEnd.sequence);
  setUint53(view, 32, record.logEnd.offset);
  view.setUint32(60, END_MARK, true);
  view.setUint32(4, checksum(bytes, 8, HARD_STATE_SLOT_BYTES), true);
  return bytes;
}

function decodeSlot(bytes: Uint8Array): HardStateRecord | undefined {
  const view = viewOf(bytes);
  if (
    view.getUint32(0, true) !== HARD_STATE_MAGIC ||
    view.getUint32(4, true) !== checksum(bytes, 8, HARD_STATE_SLOT_BYTES)
  )
    return undefined;
  return {
    number: getUint53(view, 8),
    acceptedEpoch: view.getUint32(16, true),
    currentEpoch: view.getUint32(20, true),
    logEnd: { sequence: getUint53(view, 24), offset: getUint53(view, 32) },
  };
}
