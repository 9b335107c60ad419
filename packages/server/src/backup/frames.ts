// The checksummed frames of backup files and of the log files of `zkl backup follow`. See
// docs/internals/backup-format.md.
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import { crc32 } from 'node:zlib';
import { BackupError, needsUpgrade, unreadable, unusable } from './backup-error.ts';

export const FRAME = { head: 1, snapshot: 2, blocks: 3, foot: 4, digest: 5 } as const;
export const MAGIC = { backup: 'ZKLB', log: 'ZKLW' } as const;
const FRAME_KIND_MAX = Math.max(...Object.values(FRAME));
const FORMAT = 1;
const OPENING_BYTES = 12;
const HEADER_BYTES = 16;
/** Limit on a frame's body. It exceeds the largest block that any server configuration allows. */
export const BODY_BYTES_MAX = 128 << 20;
const ZEROS_AT_ONCE = 1 << 16;

export interface Frame {
  readonly kind: number;
  readonly body: Buffer;
}

/** Encodes the preamble of a file: magic string, format version and checksum. */
export function openingOf(what: keyof typeof MAGIC, format = FORMAT): Buffer {
  const bytes = Buffer.alloc(OPENING_BYTES);
  bytes.write(MAGIC[what]);
  bytes.writeUInt32LE(format, 4);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
  return bytes;
}

/**
 * Encodes frames. Each CRC continues from the previous frame's, which detects missing or reordered
 * frames.
 */
export class FrameWriter {
  #checksum: number;

  constructor(checksum = 0) {
    this.#checksum = checksum;
  }

  /** Returns the frame as two chunks: its header, and `body` without a copy. */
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

/** Reads the next `length` bytes. Returns fewer only at the end of the input. */
export type TakeBytes = (length: number) => Promise<Buffer>;

/** Reads a file frame by frame, verifying each frame before returning it. */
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

  /** The end offset and checksum of the last complete frame, from which a writer can continue. */
  get position(): { readonly bytes: number; readonly checksum: number } {
    return { bytes: this.#wholeBytes, checksum: this.#checksum };
  }

  /** The SHA-256 of all bytes read so far, excluding the footer frame. */
  get sha256(): Buffer {
    return this.#hash.copy().digest();
  }

  /** Creates a BACKUP_DAMAGED error with the byte range of the last frame read. */
  damaged(why: string): BackupError {
    const place = `bytes ${this.#start} to ${this.#end - 1}`;
    return new BackupError('BACKUP_DAMAGED', `${this.name} is damaged in ${place}: ${why}`);
  }

  /** Creates the error for a file that ends before a part that it must have. */
  truncated(): BackupError {
    return this.damaged('the file is truncated');
  }

  /** Runs `decode`, and reports any error that it throws as damage at the current frame. */
  async decoding<T>(decode: () => Promise<T>): Promise<T> {
    try {
      return await decode();
    } catch (error) {
      throw error instanceof BackupError ? error : this.damaged((error as Error).message);
    }
  }

  /** Reads and checks the preamble, and returns the body of the header frame. */
  async begin(what: keyof typeof MAGIC): Promise<Buffer> {
    const found = await this.#take(OPENING_BYTES);
    const wanted = openingOf(what);
    if (!found.equals(wanted)) {
      if (found.length > 0 && found.equals(wanted.subarray(0, found.length))) throw this.truncated();
      const isAlike = (at: number): boolean => found.subarray(at, at + 4).equals(wanted.subarray(at, at + 4));
      if (!isAlike(0) && !isAlike(8)) throw unusable(`${this.name} is not a zkl ${what}: ${guess(found)}`);
      const format = found.length === OPENING_BYTES ? found.readUInt32LE(4) : FORMAT;
      if (!found.equals(openingOf(what, format))) throw this.damaged('the preamble is corrupt');
      throw needsUpgrade(`${this.name} has format ${format}, but this release reads format ${FORMAT}`);
    }
    this.#hash.update(found);
    const frame = await this.next();
    if (frame === undefined) throw this.truncated();
    if (frame.kind !== FRAME.head) throw this.damaged('the file header is missing');
    return frame.body;
  }

  /** Returns the next frame, or undefined at the end of the file or at a torn final write. */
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
    if (kind > FRAME_KIND_MAX) throw needsUpgrade(`${this.name} has a frame of the newer type ${kind}`);
    if (kind !== FRAME.foot) this.#hash.update(header).update(body);
    return { kind, body };
  }

  async requireEnd(): Promise<void> {
    if ((await this.#header()).length > 0) throw this.damaged('there is extra data after the footer');
  }

  #header(): Promise<Buffer> {
    this.#start = this.#end;
    this.#end += HEADER_BYTES;
    return this.#take(HEADER_BYTES);
  }

  /**
   * Whether the rest of the file is all zeros. After a power loss, a file may have its new length
   * but not its new data.
   */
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
  if (hex.startsWith('1f8b') || hex.startsWith('28b52ffd')) return 'it is compressed, so decompress it first';
  if (hex.startsWith('fffe'))
    return 'it is UTF-16, which ">" in PowerShell produces, so save the backup by giving a file name instead';
  if (opening.toString('latin1', 0, 4) === MAGIC.log)
    return 'it is a log file of "zkl backup follow", so give its directory instead';
  return 'its first bytes do not match the file format';
}

/** Size of the read buffer. Most log frames are tiny, so reading them one by one would be slow. */
const READ_BYTES = 1 << 20;

/** The path that denotes standard input, on every platform. */
export const STANDARD_INPUT = '/dev/stdin';

interface Input {
  /** Reads into the start of `buffer`. Resolves with the number of bytes, which is 0 at the end. */
  read(buffer: Buffer): Promise<number>;
  close(): Promise<unknown>;
}

async function openInput(path: string): Promise<Input> {
  if (path === STANDARD_INPUT) return standardInput();
  const file = await open(path, 'r');
  return {
    read: async (buffer) => (await file.read(buffer, 0, buffer.length, null)).bytesRead,
    close: () => file.close(),
  };
}

/**
 * Standard input cannot be opened by its path if it is a socket, as it is in a child process of
 * Node.js, or if it is a pipe that another user created, as it is under `sudo -u`.
 */
function standardInput(): Input {
  const chunks = process.stdin[Symbol.asyncIterator]() as AsyncGenerator<Buffer, void>;
  let chunk: Buffer = Buffer.alloc(0);
  return {
    read: async (buffer) => {
      if (chunk.length === 0) chunk = (await chunks.next()).value ?? chunk;
      const length = chunk.copy(buffer);
      chunk = chunk.subarray(length);
      return length;
    },
    close: () => chunks.return(),
  };
}

/** Opens a file or pipe, passes a FrameReader for it to `use`, and closes it afterwards. */
export async function withFrames<T>(path: string, use: (frames: FrameReader) => Promise<T>): Promise<T> {
  const input = await openInput(path).catch(unreadable(path));
  let rest = Buffer.alloc(0);
  const take: TakeBytes = async (length) => {
    if (rest.length < length) {
      const buffer = Buffer.allocUnsafe(Math.max(length, READ_BYTES));
      let filled = rest.copy(buffer);
      while (filled < length) {
        const bytesRead = await input.read(buffer.subarray(filled)).catch(unreadable(path));
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      rest = buffer.subarray(0, filled);
    }
    const taken = rest.subarray(0, length);
    rest = rest.subarray(length);
    return taken;
  };
  try {
    return await use(new FrameReader(path, take));
  } finally {
    await input.close();
  }
}
