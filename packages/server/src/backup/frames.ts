// What backup files and followed logs are made of: see docs/internals/backup-format.md.
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { BackupError, unreadable, unusable } from './backup-error.js';

export const FRAME = { head: 1, snapshot: 2, blocks: 3, foot: 4, digest: 5 } as const;
export const MAGIC = { backup: 'ZKLB', log: 'ZKLW' } as const;
const FORMAT = 1;
const OPENING_BYTES = 12;
const HEADER_BYTES = 16;
/** Above the largest block that the options of a server allow. */
const BODY_BYTES_MAX = 128 << 20;
const ZEROS_AT_ONCE = 1 << 16;

export interface Frame {
  readonly kind: number;
  readonly body: Buffer;
}

/** The first bytes of a file. */
export function openingOf(what: keyof typeof MAGIC, format = FORMAT): Buffer {
  const bytes = Buffer.alloc(OPENING_BYTES);
  bytes.write(MAGIC[what]);
  bytes.writeUInt32LE(format, 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
  return bytes;
}

/** Makes frames. Each checksum goes on from the one before, so a frame fits in one place only. */
export class FrameWriter {
  #checksum: number;

  constructor(checksum = 0) {
    this.#checksum = checksum;
  }

  /** The header, and the body as it is. */
  frame(kind: number, body: Uint8Array): readonly Uint8Array[] {
    this.#checksum = crc32(body, this.#checksum);
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32LE(kind, 0);
    header.writeUInt32LE(body.byteLength, 4);
    header.writeUInt32LE(this.#checksum, 8);
    header.writeUInt32LE(crc32(header.subarray(0, 12)), 12);
    return [header, body];
  }
}

/** The next so many bytes; fewer only at the end. */
export type TakeBytes = (length: number) => Promise<Buffer>;

/** Reads a file frame by frame, and checks each before it is handed out. */
export class FrameReader {
  readonly name: string;
  readonly #take: TakeBytes;
  readonly #hash = createHash('sha256');
  #start = 0;
  #end = OPENING_BYTES;
  #wholeBytes = OPENING_BYTES;
  #checksum = 0;

  constructor(name: string, take: TakeBytes) {
    this.name = name;
    this.#take = take;
  }

  /** Where the last whole frame ends, and its checksum: a writer goes on from there. */
  get position(): { readonly bytes: number; readonly checksum: number } {
    return { bytes: this.#wholeBytes, checksum: this.#checksum };
  }

  /** Of all that was read, but for the foot. */
  get sha256(): Buffer {
    return this.#hash.copy().digest();
  }

  /** An error that names the frame that was read last. */
  damaged(why: string): BackupError {
    const place = `bytes ${this.#start} to ${this.#end - 1}`;
    return new BackupError('BACKUP_DAMAGED', `${this.name} is damaged in ${place}: ${why}`);
  }

  /** Runs what makes sense of frames. Whatever it throws is damage at the place reached. */
  async decoding<T>(decode: () => Promise<T>): Promise<T> {
    try {
      return await decode();
    } catch (error) {
      throw error instanceof BackupError ? error : this.damaged((error as Error).message);
    }
  }

  /** Reads the opening, and returns the body of the head. */
  async begin(what: keyof typeof MAGIC): Promise<Buffer> {
    const found = await this.#take(OPENING_BYTES);
    const wanted = openingOf(what);
    if (!found.equals(wanted)) {
      const isAlike = (at: number): boolean => found.subarray(at, at + 4).equals(wanted.subarray(at, at + 4));
      if (!isAlike(0) && !isAlike(8)) throw unusable(`${this.name} is no ${what} of zkl: ${guess(found)}`);
      const format = found.length === OPENING_BYTES ? found.readUInt32LE(4) : FORMAT;
      if (!found.equals(openingOf(what, format))) throw this.damaged('its opening is wrong');
      throw unusable(`${this.name} has format ${format}, and this release reads ${FORMAT}: use a later release`);
    }
    this.#hash.update(found);
    const frame = await this.next();
    if (frame?.kind !== FRAME.head) throw this.damaged('its head is missing');
    return frame.body;
  }

  /** Undefined at the end, and where only a write that was cut off follows. */
  async next(): Promise<Frame | undefined> {
    const header = await this.#header();
    if (header.length < HEADER_BYTES) return undefined;
    const length = header.readUInt32LE(4);
    if (header.readUInt32LE(12) !== crc32(header.subarray(0, 12)) || length > BODY_BYTES_MAX) {
      if (await this.#endsInZeros(header)) return undefined;
      throw this.damaged('the header of a frame is wrong');
    }
    this.#end += length;
    const body = await this.#take(length);
    if (body.length < length) return undefined;
    const checksum = crc32(body, this.#checksum);
    if (checksum !== header.readUInt32LE(8)) throw this.damaged('the checksum of a frame is wrong');
    this.#checksum = checksum;
    this.#wholeBytes = this.#end;
    const kind = header.readUInt32LE(0);
    if (kind !== FRAME.foot) this.#hash.update(header).update(body);
    return { kind, body };
  }

  async requireEnd(): Promise<void> {
    if ((await this.#header()).length > 0) throw this.damaged('something follows its foot');
  }

  #header(): Promise<Buffer> {
    this.#start = this.#end;
    this.#end += HEADER_BYTES;
    return this.#take(HEADER_BYTES);
  }

  /** After a loss of power a file may have its new length, and not its new bytes. */
  async #endsInZeros(first: Buffer): Promise<boolean> {
    for (let bytes = first; bytes.length > 0; bytes = await this.#take(ZEROS_AT_ONCE)) {
      if (bytes.some((byte) => byte !== 0)) return false;
    }
    return true;
  }
}

function guess(opening: Buffer): string {
  const hex = opening.toString('hex');
  if (hex === '') return 'it is empty';
  if (hex.startsWith('1f8b') || hex.startsWith('28b52ffd')) return 'it is compressed, so unpack it first';
  if (hex.startsWith('fffe')) return 'it is UTF-16, as the ">" of PowerShell writes it, so save to a file by name';
  if (opening.toString('latin1', 0, 4) === MAGIC.log) return 'it is a followed log, so name its folder';
  return 'it begins with other bytes';
}

/** What is read from a file at a time: most frames of a log are tiny. */
const READ_BYTES = 1 << 20;

/** Opens a file or a pipe for as long as `use` runs. */
export async function withFrames<T>(path: string, use: (frames: FrameReader) => Promise<T>): Promise<T> {
  const file = await open(path, 'r').catch(unreadable(path));
  let rest = Buffer.alloc(0);
  const take: TakeBytes = async (length) => {
    if (rest.length < length) {
      const room = Buffer.allocUnsafe(Math.max(length, READ_BYTES));
      let filled = rest.copy(room);
      while (filled < length) {
        const { bytesRead } = await file.read(room, filled, room.length - filled, null).catch(unreadable(path));
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      rest = room.subarray(0, filled);
    }
    const taken = rest.subarray(0, length);
    rest = rest.subarray(length);
    return taken;
  };
  try {
    return await use(new FrameReader(path, take));
  } finally {
    await file.close();
  }
}
