// Reads and writes the log files of `zkl backup follow`.
import { open, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { endOf, formatZxid, sameZxid, type Block, type Zxid } from '@zkl/consensus';
import { renameFile, nodeDisk } from '@zkl/log-store';
import { BackupError } from './backup-error.ts';
import { FRAME, FrameWriter, openingOf, withFrames, type FrameReader } from './frames.ts';
import { beginLog, encodeHead, type LogHeader } from './headers.ts';
import { newerLevelIn } from './level-too-new.ts';
import { splitRecords } from './records.ts';

/** Callbacks that receive the contents of a log file, in order. */
export interface LogVisitor {
  /** Return false to stop reading. */
  onBlock?(block: Block): boolean;
  /** Receives the state digest that the server reported at `zxid`. */
  onDigest?(digest: string, zxid: Zxid, frames: FrameReader): void;
}

/**
 * Reads a log file whose header must match `wanted`. A torn final write is ignored.
 *
 * @returns The last zxid of the last block that was read.
 * @throws BackupError
 */
export async function decodeLog(frames: FrameReader, wanted: LogHeader, visitor: LogVisitor = {}): Promise<Zxid> {
  const head = await beginLog(frames);
  if (head.history !== wanted.history)
    throw frames.damaged('the log has a different cluster UUID than the backup before it');
  if (!sameZxid(head.after, wanted.after)) {
    throw frames.damaged(`the log between ${formatZxid(wanted.after)} and ${formatZxid(head.after)} is missing`);
  }
  return frames.decoding(async () => {
    let last = head.after;
    // A power loss may corrupt the last write. Add the last intact zxid to the error, so that the
    // operator can restore up to it.
    const next = (): ReturnType<FrameReader['next']> =>
      frames.next().catch((error: unknown) => {
        if (!(error instanceof BackupError)) throw error;
        const left = `The log before that is intact and can be restored with --until ${formatZxid(last)}`;
        throw new BackupError(error.code, `${error.message}. ${left}`);
      });
    for (let frame = await next(); frame !== undefined; frame = await next()) {
      if (frame.kind === FRAME.digest) {
        visitor.onDigest?.(frame.body.toString('hex'), last, frames);
        continue;
      }
      if (frame.kind !== FRAME.blocks) throw frames.damaged('a frame has an unexpected type');
      for (const block of splitRecords(frame.body, last)) {
        last = endOf(block);
        try {
          if (visitor.onBlock?.(block) === false) return last;
        } catch (error) {
          // A newer feature level stops only a reader that applies it. The log can still be copied.
          throw newerLevelIn(block, frames.name) ?? error;
        }
      }
    }
    return last;
  });
}

/** Appends blocks to a log file. After a failed append, the file must be reopened. */
export class LogAppender {
  readonly head: LogHeader;
  readonly #file: FileHandle;
  readonly #writer: FrameWriter;
  #last: Zxid;
  #bytes: number;
  /** The last digest in the file. */
  #digest: string | undefined;

  private constructor(file: FileHandle, head: LogHeader, last: Zxid, { bytes, checksum }: FrameReader['position']) {
    this.head = head;
    this.#file = file;
    this.#writer = new FrameWriter(checksum);
    this.#last = last;
    this.#bytes = bytes;
  }

  /** Creates a log file. It is renamed to `path` only after its header is durable. */
  static async create(path: string, head: LogHeader): Promise<LogAppender> {
    const bytes = Buffer.concat([openingOf('log'), ...new FrameWriter().frame(FRAME.head, encodeHead(head))]);
    await writeFile(`${path}.part`, bytes, { mode: 0o600, flush: true });
    await renameFile(`${path}.part`, path);
    await nodeDisk().syncFolder(dirname(path));
    return LogAppender.open(path, head);
  }

  /**
   * Opens a log file for appending, and truncates anything after its last complete frame.
   *
   * @throws BackupError
   */
  static async open(path: string, head: LogHeader): Promise<LogAppender> {
    let lastDigest: string | undefined;
    const onDigest = (digest: string): void => void (lastDigest = digest);
    const { last, position } = await withFrames(path, async (frames) => {
      return { last: await decodeLog(frames, head, { onDigest }), position: frames.position };
    });
    await using cut = await open(path, 'r+');
    await cut.truncate(position.bytes);
    await cut.sync();
    const appender = new LogAppender(await open(path, 'a'), head, last, position);
    appender.#digest = lastDigest;
    return appender;
  }

  get last(): Zxid {
    return this.#last;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Validates and appends the records. Resolves when they are durable. Without records, a digest is
   * appended only if it differs from the last one, which may have come from a diverged server.
   */
  async append(records: Uint8Array, digest: string | undefined): Promise<void> {
    const block = splitRecords(records, this.#last).at(-1);
    if (block === undefined && (digest === undefined || digest === this.#digest)) return;
    const bytes = Buffer.concat([
      ...(block === undefined ? [] : this.#writer.frame(FRAME.blocks, records)),
      ...(digest === undefined ? [] : this.#writer.frame(FRAME.digest, Buffer.from(digest, 'hex'))),
    ]);
    await this.#file.appendFile(bytes);
    await this.#file.datasync();
    if (block !== undefined) this.#last = endOf(block);
    this.#digest = digest ?? this.#digest;
    this.#bytes += bytes.length;
  }

  close(): Promise<void> {
    return this.#file.close();
  }
}
