import { once } from 'node:events';
import { createWriteStream, type WriteStream } from 'node:fs';
import { isWrite, type HistoryRecord } from '@zkl/simulator/history';

/** The maximum number of records in a history. It is checked in memory, at about 400 bytes each. */
const RECORDS_MAX = 5_000_000;

/** Microseconds on the system's monotonic clock, the same for all processes of a machine. */
export function nowUs(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}

/**
 * Records the clients' operations and observations in order: in memory for the checker and, if a
 * file is given, as JSON lines, so that a failing history can be inspected and checked again.
 * `HistoryRecord` describes the format.
 */
export class HistoryRecorder implements AsyncDisposable {
  readonly #records: HistoryRecord[] = [];
  readonly #file: WriteStream | undefined;
  readonly #onRecord: ((record: HistoryRecord) => void) | undefined;
  #fileError: Error | undefined;
  #acknowledged = 0;

  /**
   * @param options.path - The file to append to. Default: none.
   * @param options.onRecord - Called for each record as it is added.
   */
  constructor(
    options: {
      readonly path?: string | undefined;
      readonly onRecord?: ((record: HistoryRecord) => void) | undefined;
    } = {},
  ) {
    this.#onRecord = options.onRecord;
    if (options.path === undefined) return;
    this.#file = createWriteStream(options.path, { flags: 'a' });
    this.#file.on('error', (error) => {
      this.#fileError = error;
    });
  }

  /** The operations and observations that the clients have recorded so far. */
  get history(): readonly HistoryRecord[] {
    return this.#records;
  }

  /** The highest zxid acknowledged to any client so far. */
  get acknowledged(): number {
    return this.#acknowledged;
  }

  /**
   * Adds a record to the history.
   *
   * @throws Error if the history is full or its file cannot be written, so that no trial goes
   *   unchecked.
   */
  record(record: HistoryRecord): void {
    if (this.#fileError !== undefined) throw this.#fileError;
    if (this.#records.length >= RECORDS_MAX) throw new Error(`a history holds ${RECORDS_MAX} records at most`);
    this.#records.push(record);
    if (isWrite(record) && record.zxid !== undefined && record.zxid > this.#acknowledged)
      this.#acknowledged = record.zxid;
    this.#file?.write(`${JSON.stringify(record)}\n`);
    this.#onRecord?.(record);
  }

  /** Flushes and closes the history file. */
  async close(): Promise<void> {
    const file = this.#file;
    if (file !== undefined && !file.closed) {
      file.end();
      if (this.#fileError === undefined) await once(file, 'close');
    }
    if (this.#fileError !== undefined) throw this.#fileError;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
