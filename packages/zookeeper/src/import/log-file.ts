// A file `log.<zxid>` has the transactions from that zxid on:
//
//   header   "ZKLG", int version, long unused
//   records  long Adler-32 of the transaction, int its length, the transaction, the byte "B"
//   padding  zeros, which ZooKeeper allocates ahead of its writes
import { JuteError, JuteReader } from '../jute.ts';
import { adler32 } from './adler32.ts';
import { ChunkedInput, RECORD_BYTES_MAX } from './chunked-input.ts';
import { FormatError } from './import-error.ts';

const PREFIX_BYTES = 12;
const END_OF_RECORD = 0x42;
const ZEROS = Buffer.alloc(1 << 16);

/**
 * What follows the last complete record of a log:
 *
 * - `padding`: zeros, as usual.
 * - `torn`: a part of a record and then zeros. ZooKeeper was killed while writing the record.
 * - `nothing`: the end of the file, which ZooKeeper or a failed copy may have truncated.
 * - `truncated`: a part of a record and then the end of the file.
 */
export type LogEnd = 'padding' | 'torn' | 'nothing' | 'truncated';

/**
 * Calls `onTransaction` for each complete record of a log, with a reader of the transaction.
 *
 * @throws FormatError if the log is damaged, or if `onTransaction` runs out of bytes.
 */
export async function decodeLog(
  chunks: AsyncIterator<Uint8Array>,
  onTransaction: (transaction: JuteReader) => void,
): Promise<LogEnd> {
  const input = new ChunkedInput(chunks, false);
  const { reader } = input;
  if (!(await input.readHeader('ZKLG'))) return reader.left === 0 ? 'nothing' : 'truncated';
  const transaction = new JuteReader();
  for (;;) {
    const { position } = input;
    // Most records are buffered, and an `await` for each would take longer than decoding it.
    if (reader.left < PREFIX_BYTES && !(await input.fill(PREFIX_BYTES))) {
      return (await isPadding(input)) ? 'nothing' : 'truncated';
    }
    const checksum = reader.long();
    const length = reader.int();
    if (length < 0 || length > RECORD_BYTES_MAX) throw damagedAt(position);
    if (length === 0) {
      if (!(await isPadding(input))) throw damagedAt(position);
      return checksum === 0 ? 'padding' : 'torn';
    }
    if (reader.left <= length) await input.fill(length + 1);
    const { bytes, at: start } = reader;
    const end = start + length;
    if (bytes[end] !== END_OF_RECORD || adler32(bytes, start, end) !== checksum) {
      if (hasWrongLength(bytes, start, Math.min(end, reader.end), checksum)) throw damagedAt(position);
      if (end >= reader.end) return 'truncated';
      reader.skip(length);
      if (await isPadding(input)) return 'torn';
      throw damagedAt(position);
    }
    reader.skip(length + 1);
    try {
      onTransaction(transaction.reset(bytes, start, end));
    } catch (error) {
      if (error instanceof JuteError) throw new FormatError(`has a malformed transaction at byte ${position}`);
      if (error instanceof FormatError) throw new FormatError(`${error.message} at byte ${position}`);
      throw error;
    }
  }
}

function damagedAt(position: number): FormatError {
  return new FormatError(`is damaged at byte ${position}`);
}

/** Reads the rest of the file, and returns whether it is all zeros. */
async function isPadding(input: ChunkedInput): Promise<boolean> {
  const { reader } = input;
  while (await input.fill(1)) {
    const length = Math.min(reader.left, ZEROS.length);
    if (ZEROS.compare(reader.bytes, reader.skip(length), reader.at, 0, length) !== 0) return false;
  }
  return true;
}

/**
 * Whether a complete transaction with this checksum ends before `end`. No checksum covers the
 * length, and a corrupt one that points into the padding would otherwise make all later records
 * look like one torn write.
 */
function hasWrongLength(bytes: Buffer, start: number, end: number, checksum: number): boolean {
  for (let at = start, summed = start, sum = 1; at < end; at++) {
    if (bytes[at] !== END_OF_RECORD) continue;
    sum = adler32(bytes, summed, at, sum);
    summed = at;
    if (sum === checksum) return true;
  }
  return false;
}
