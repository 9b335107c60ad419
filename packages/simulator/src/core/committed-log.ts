import { endOf, type Block, type Zxid } from '@zkl/consensus';
import { keyOf } from '../shared/zxid-key.ts';

/** The reference that checkers compare with: every block that any server has applied, in order. */
export class CommittedLog {
  readonly blocks: Block[] = [];
  readonly #positions = new Map<number, number>();

  get length(): number {
    return this.blocks.length;
  }

  get last(): Block | undefined {
    return this.blocks[this.blocks.length - 1];
  }

  append(block: Block): void {
    this.blocks.push(block);
    this.#positions.set(keyOf(endOf(block)), this.blocks.length);
  }

  /**
   * The number of committed blocks up to the one that ends at `zxid`. Undefined if no block ends
   * there.
   */
  positionOf(zxid: Zxid): number | undefined {
    return zxid.counter === 0 ? 0 : this.#positions.get(keyOf(zxid));
  }

  /** Whether this block object is in the committed log. */
  has(block: Block): boolean {
    const position = this.#positions.get(keyOf(endOf(block)));
    return position !== undefined && this.blocks[position - 1] === block;
  }
}
