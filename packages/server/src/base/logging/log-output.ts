import { write, writeSync } from 'node:fs';

/** Further lines are dropped, so that a slow reader cannot exhaust the server's memory. */
const BUFFERED_BYTES_MAX = 16 * 1024 * 1024;
/** Lines are joined into one write up to this many characters. */
const BATCH_CHARS_MAX = 16 * 1024;
const RETRY_MS = 20;
/** `flush` gives up once the reader has taken nothing for this long. */
const STALL_MS_MAX = 3_000;

/**
 * Writes log lines to standard output without blocking the event loop. pino's own destination
 * retries forever at exit, so a full pipe or disk would keep the process from ending.
 */
export class LogOutput {
  static #shared: LogOutput | undefined;
  /** Batches of lines. A Buffer is the rest of a batch that was written in part. */
  readonly #queue: (string | Buffer)[] = [];
  #queuedBytes = 0;
  #isWriting = false;

  /** All loggers share one queue, so that their partial writes cannot interleave. */
  static get shared(): LogOutput {
    return (LogOutput.#shared ??= new LogOutput());
  }

  private constructor() {
    // Node.js makes a pipe or socket non-blocking when it creates this stream. A blocked write
    // would occupy a thread of the pool, for which `process.exit` waits.
    void process.stdout;
    process.on('exit', () => this.flush());
  }

  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    if (this.#queuedBytes + bytes > BUFFERED_BYTES_MAX) return;
    this.#queuedBytes += bytes;
    const last = this.#queue.at(-1);
    const isJoined = typeof last === 'string' && last.length + line.length <= BATCH_CHARS_MAX;
    if (isJoined) this.#queue[this.#queue.length - 1] = last + line;
    else this.#queue.push(line);
    if (!this.#isWriting) this.#writeNext();
  }

  /** Writes the queued lines synchronously, and drops those that cannot be written. */
  flush(): void {
    let progressAtMs = performance.now();
    for (let batch = this.#take(); batch !== undefined; batch = this.#take()) {
      try {
        this.#putBack(batch.subarray(writeSync(1, batch)));
        progressAtMs = performance.now();
      } catch (error) {
        if (!isBusy(error) || performance.now() - progressAtMs > STALL_MS_MAX) continue;
        this.#putBack(batch);
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
      }
    }
  }

  #writeNext(): void {
    const batch = this.#take();
    this.#isWriting = batch !== undefined;
    if (batch === undefined) return;
    write(1, batch, (error, writtenBytes) => {
      // The server keeps serving if the reader of its log has exited.
      if (error?.code === 'EPIPE') return this.#writeNext();
      this.#putBack(error === null ? batch.subarray(writtenBytes) : batch);
      if (error === null) this.#writeNext();
      // Like `console.log`, this keeps the process alive for a slow reader, until `process.exit`.
      else if (isBusy(error)) setTimeout(() => this.#writeNext(), RETRY_MS);
      // After another error, such as a full disk, the next line tries again.
      else this.#isWriting = false;
    });
  }

  #take(): Buffer | undefined {
    const first = this.#queue.shift();
    const batch = typeof first === 'string' ? Buffer.from(first) : first;
    this.#queuedBytes -= batch?.length ?? 0;
    return batch;
  }

  #putBack(rest: Buffer): void {
    if (rest.length > 0) this.#queue.unshift(rest);
    this.#queuedBytes += rest.length;
  }
}

function isBusy(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EAGAIN' || code === 'EBUSY';
}
