import { type Block, COUNTER_MAX, endOf, joinOperations, type Zxid } from '@zkl/consensus';
import { bytesFault, integerFault, PAYLOAD_BYTES_MAX } from '@zkl/consensus/internal';
import { refuse } from '../base/argument-error.ts';
import { LogStoreError } from '../base/errors.ts';

const WAITING_MAX = 65_536;

interface Call {
  readonly payload: Uint8Array;
  readonly count: number;
  resolve(last: Zxid): void;
  reject(error: unknown): void;
}

interface AppendTarget {
  /** Returns the end of the log, or throws if nothing may be appended. */
  end(): Zxid;
  write(blocks: readonly Block[]): Promise<void>;
}

/**
 * Turns each call of `append` into one block, which recovery returns whole or not at all. The calls
 * that arrive during a write share the next one.
 */
export class EntryAppender {
  readonly #target: AppendTarget;
  readonly #waiting: Call[] = [];
  #isFlushing = false;
  #idle: Promise<void> = Promise.resolve();

  constructor(target: AppendTarget) {
    this.#target = target;
  }

  /** Resolves when all calls so far have ended. */
  get idle(): Promise<void> {
    return this.#idle;
  }

  append(entries: readonly Uint8Array[]): Promise<Zxid> {
    if (this.#waiting.length >= WAITING_MAX) {
      throw new LogStoreError(
        'STORE_BUSY',
        `Nothing was appended: ${WAITING_MAX} calls are waiting. Await them first.`,
      );
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ payload: payloadOf(entries), count: entries.length, resolve, reject });
      if (!this.#isFlushing) this.#idle = this.#flush();
    });
  }

  async #flush(): Promise<void> {
    this.#isFlushing = true;
    while (this.#waiting.length > 0) {
      const calls = this.#waiting.splice(0);
      try {
        await this.#write(calls);
      } catch (error) {
        // Later calls fail too. Otherwise a small one could overtake one that found the disk full.
        for (const call of [...calls, ...this.#waiting.splice(0)]) call.reject(error);
      }
    }
    this.#isFlushing = false;
  }

  async #write(calls: readonly Call[]): Promise<void> {
    let last = this.#target.end();
    const blocks: Block[] = [];
    const ends = calls.map((call) => {
      if (call.count === 0) return { ...last };
      const block = blockAfter(last, call);
      blocks.push(block);
      last = endOf(block);
      return last;
    });
    await this.#target.write(blocks);
    calls.forEach((call, at) => call.resolve(ends[at]!));
  }
}

function payloadOf(entries: readonly Uint8Array[]): Uint8Array {
  refuse(Array.isArray(entries) ? undefined : 'entries must be an array, such as [Buffer.from(text)]');
  let bytes = 0;
  for (const entry of entries) {
    refuse(bytesFault('each of the entries', entry));
    bytes += entry.byteLength;
  }
  refuse(integerFault('the size of the entries', bytes, 0, PAYLOAD_BYTES_MAX - 4 * entries.length));
  return joinOperations(entries, bytes);
}

function blockAfter(last: Zxid, { payload, count }: Call): Block {
  const startsEpoch = last.epoch === 0 || last.counter + count > COUNTER_MAX;
  const epoch = startsEpoch ? last.epoch + 1 : last.epoch;
  const firstCounter = startsEpoch ? 1 : last.counter + 1;
  refuse(integerFault('the next epoch', epoch));
  return {
    epoch,
    leader: 1,
    firstCounter,
    count,
    prevEpoch: last.epoch,
    prevCounter: last.counter,
    committedEpoch: epoch,
    committedCounter: firstCounter + count - 1,
    timeMs: Date.now(),
    payload,
    record: undefined,
  };
}
