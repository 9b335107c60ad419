import { assert } from '../core/assert.js';
import { endOf, endsAfter, type Block } from '../core/block.js';
import type { HistoryResult } from '../core/core-io.js';
import type { LoggedMemberList } from '../core/member-list.js';
import { compareZxid, formatZxid, minZxid, sameZxid, ZXID_ZERO, type Zxid } from '../core/zxid.js';
import type { Clock, LogStore, StateMachine } from './ports.js';
import { splitSnapshot } from './snapshot-prefix.js';
import { asError } from './as-error.js';

/** Bytes that are fetched at a time, and the time after which the event loop gets its turn. */
const READ_BYTES = 1 << 20;
const SLICE_MS = 5;

export interface ApplierOptions<R> {
  readonly stateMachine: StateMachine<R>;
  readonly logStore: LogStore;
  readonly clock: Clock;
  /** Blocks from memory, as long as they are there. */
  readonly fromMemory: (after: Zxid, maxBytes: number) => HistoryResult;
  /** Whether anybody here waits for the results of a block that is about to be applied. */
  readonly resultsWanted: (block: Block) => boolean;
  /** The results of a block, if they were wanted. */
  readonly onResults: (block: Block, results: readonly R[]) => void;
  /**
   * Where memory begins: up to here, and no further, what is on disk is sure to be the log (see
   * `ConsensusCore.memoryStart`).
   */
  readonly memoryStart: () => Zxid;
  /** After a run of blocks, or a restored snapshot. */
  readonly onApplied: (applied: Zxid) => void;
  /** The state was made from a snapshot of so many bytes. */
  readonly onRestored: (sizeBytes: number) => void;
  readonly onFatal: (error: Error) => void;
}

/**
 * The one path on which anything reaches the state machine: committed blocks in an unbroken chain,
 * out of memory, else from the log, else after a snapshot. Applies at once in the turn that hears
 * of the commit; a long replay gives way every few milliseconds.
 */
export class Applier<R> {
  readonly #options: ApplierOptions<R>;
  #applied: Zxid = ZXID_ZERO;
  #committed: Zxid = ZXID_ZERO;
  #memberList: LoggedMemberList | undefined;
  #busy = false;
  #stopped = false;
  #isRunDue = false;

  constructor(options: ApplierOptions<R>) {
    this.#options = options;
  }

  get applied(): Zxid {
    return this.#applied;
  }

  /** The member list as of `applied`. */
  get memberList(): LoggedMemberList | undefined {
    return this.#memberList;
  }

  /** Whether something is committed and not applied. */
  get isBehind(): boolean {
    return compareZxid(this.#applied, this.#committed) < 0;
  }

  /** Everything up to here may be applied from now on: `run` does it, or `runInNextTurn`. */
  commitTo(zxid: Zxid): void {
    this.#committed = zxid;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Loads the newest snapshot, if there is one that is newer than the state. */
  async restore(): Promise<void> {
    const reader = await this.#options.logStore.openSnapshot();
    if (reader === undefined) return;
    try {
      if (compareZxid(reader.zxid, this.#applied) <= 0) return;
      const { memberList, chunks } = await splitSnapshot(reader);
      await this.#options.stateMachine.restore(chunks);
      this.#applied = reader.zxid;
      this.#memberList = memberList;
      this.#options.onRestored(reader.sizeBytes);
    } finally {
      await reader.close();
    }
    this.#options.onApplied(this.#applied);
  }

  /**
   * Applies what is committed, when the sockets and the disk have been handed what the present turn
   * has for them.
   */
  runInNextTurn(): void {
    if (this.#isRunDue) return;
    this.#isRunDue = true;
    this.#options.clock.nextTurn(() => {
      this.#isRunDue = false;
      this.#runGuarded();
    });
  }

  /** `run` where nobody catches what the state machine throws. */
  #runGuarded(): void {
    try {
      this.run();
    } catch (error) {
      this.#options.onFatal(asError(error));
    }
  }

  /** Applies what is committed. */
  run(): void {
    if (this.#busy || this.#stopped || !this.isBehind) return;
    const { clock } = this.#options;
    const until = clock.monotonicMs() + SLICE_MS;
    while (this.isBehind) {
      const found = this.#options.fromMemory(this.#applied, READ_BYTES);
      if (found.kind !== 'blocks') return this.#later(() => this.#fetch());
      this.#advance(found.blocks, this.#committed);
      if (clock.monotonicMs() > until) return this.#later(() => Promise.resolve());
    }
  }

  #later(work: () => Promise<void>): void {
    this.#busy = true;
    this.#options.clock.nextTurn(() => {
      if (this.#stopped) return;
      work().then(
        () => {
          this.#busy = false;
          this.#runGuarded();
        },
        (error: unknown) => this.#options.onFatal(asError(error)),
      );
    });
  }

  async #fetch(): Promise<void> {
    const upTo = minZxid(this.#options.memoryStart(), this.#committed);
    const found = await this.#options.logStore.read(this.#applied, READ_BYTES);
    if (this.#stopped) return;
    if (found.kind === 'blocks') return this.#advance(found.blocks, upTo);
    assert(found.kind === 'gone', `the log has no block that ends at ${formatZxid(this.#applied)}, which was applied`);
    const before = this.#applied;
    await this.restore();
    assert(
      compareZxid(this.#applied, before) > 0,
      `neither the log nor a snapshot continues from ${formatZxid(before)}`,
    );
  }

  /**
   * Applies some of the blocks at least: whoever asked for them would ask the same again, for ever.
   */
  #advance(blocks: readonly Block[], upTo: Zxid): void {
    const before = this.#applied;
    this.#applyAll(blocks, upTo);
    if (sameZxid(this.#applied, before)) {
      assert(false, `the log lacks the committed blocks from ${formatZxid(before)} to ${formatZxid(upTo)}`);
    }
  }

  #applyAll(blocks: readonly Block[], upTo: Zxid): void {
    const before = this.#applied;
    for (const block of blocks) {
      if (endsAfter(block, upTo)) break;
      if (block.prevEpoch !== this.#applied.epoch || block.prevCounter !== this.#applied.counter) {
        assert(
          false,
          `block ${formatZxid(endOf(block))} does not directly follow the last applied zxid, ${formatZxid(this.#applied)}`,
        );
      }
      const wanted = this.#options.resultsWanted(block);
      const results = this.#options.stateMachine.apply(block, wanted);
      this.#applied = endOf(block);
      if (block.members !== undefined) this.#memberList = { zxid: this.#applied, list: block.members };
      if (wanted) this.#options.onResults(block, results);
    }
    if (compareZxid(this.#applied, before) > 0) this.#options.onApplied(this.#applied);
  }
}
