import type { Block } from '../core/block.ts';
import { copyBlock, copyBytes, copyChunks } from './defensive-copies.ts';
import type { Clock, StateMachine } from './ports.ts';
import { checkSnapshot, classOf } from './argument-checks.ts';

const READ_AHEAD_BYTES_MAX = 16 << 20;

/**
 * Copies the bytes that a state machine receives and returns, and reads its snapshots before the
 * next block can change them.
 *
 * Reading all of a large state at once would double the memory and cause an election, so a snapshot
 * is read ahead only within limits. A generator method cannot have captured the state when it
 * returns, so the rest of it is read if the state is about to change.
 */
export class CopyingStateMachine<R> implements StateMachine<R> {
  readonly #machine: StateMachine<R>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #readAheadMsMax: number;
  #blocksApplied = 0;
  #hasWarned = false;
  #beforeChange: (() => void) | undefined;

  constructor(machine: StateMachine<R>, clock: Pick<Clock, 'monotonicMs'>, readAheadMsMax: number) {
    this.#machine = machine;
    this.#clock = clock;
    this.#readAheadMsMax = readAheadMsMax;
  }

  apply(block: Block, resultsWanted: boolean): readonly R[] {
    this.#beforeChange?.();
    this.#blocksApplied++;
    return this.#machine.apply(copyBlock(block), resultsWanted);
  }

  snapshot(): IterableIterator<Uint8Array> {
    const chunks = this.#readSnapshot();
    chunks.next();
    return chunks;
  }

  restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#beforeChange?.();
    return this.#machine.restore(copyChunks(chunks));
  }

  /** Its first step reads ahead and yields no data. From then on, `return` reaches the source. */
  *#readSnapshot(): IterableIterator<Uint8Array> {
    const source = this.#machine.snapshot();
    checkSnapshot(source);
    const blocksAtStart = this.#blocksApplied;
    const isGenerator = classOf(Reflect.get(this.#machine, 'snapshot')) === 'GeneratorFunction';
    const rest: Uint8Array[] = [];
    const errors: unknown[] = [];
    const readRest = (): void => {
      try {
        for (let chunk = nextChunk(source); chunk !== undefined; chunk = nextChunk(source)) rest.push(chunk);
      } catch (error) {
        // A generator that has thrown looks finished, but its snapshot must not be saved.
        errors.push(error);
      }
    };
    try {
      const { chunks, isComplete } = this.#readAhead(source);
      if (isGenerator) this.#beforeChange = readRest;
      yield new Uint8Array(0);
      yield* chunks;
      if (isComplete) return;
      for (let chunk = nextChunk(source); chunk !== undefined; chunk = nextChunk(source)) yield chunk;
      if (errors.length > 0) throw errors[0];
      yield* rest;
      if (!isGenerator && this.#blocksApplied > blocksAtStart) this.#warn();
    } finally {
      this.#beforeChange = undefined;
      source.return?.();
    }
  }

  #readAhead(source: Iterator<Uint8Array>): { chunks: Uint8Array[]; isComplete: boolean } {
    const untilMs = this.#clock.monotonicMs() + this.#readAheadMsMax;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    const isWithinLimits = (): boolean => bytes < READ_AHEAD_BYTES_MAX && this.#clock.monotonicMs() < untilMs;
    // It takes two steps to find the end of a snapshot that is one large chunk.
    while (chunks.length < 2 || isWithinLimits()) {
      const chunk = nextChunk(source);
      if (chunk === undefined) return { chunks, isComplete: true };
      chunks.push(chunk);
      bytes += chunk.byteLength;
    }
    return { chunks, isComplete: false };
  }

  #warn(): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(
      'Writes were applied while the iterator of stateMachine.snapshot() was being read. If it reads the live state instead of a copy, the snapshot is wrong: test it with stateMachineSuite of @zkl/consensus/testing.',
      { code: 'ZKL_INCREMENTAL_SNAPSHOT' },
    );
  }
}

function nextChunk(source: Iterator<Uint8Array>): Uint8Array | undefined {
  const next = source.next();
  return next.done === true ? undefined : copyBytes(next.value, 'Each chunk of stateMachine.snapshot()');
}
