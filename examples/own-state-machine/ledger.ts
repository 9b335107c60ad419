import { text } from 'node:stream/consumers';
import { splitOperations, type Block, type StateMachine } from '@zkl/consensus';

/** A set of payment ids. Each write adds one, and its result is the size of the set. */
export class Ledger implements StateMachine<number> {
  #payments = new Set<string>();

  get payments(): ReadonlySet<string> {
    return this.#payments;
  }

  /** A repeated id changes nothing, so a client may retry a write whose outcome is unknown. */
  apply({ payload }: Block): number[] {
    return splitOperations(payload).map((id) => this.#payments.add(new TextDecoder().decode(id)).size);
  }

  /** Copies the state now, because writes continue while the snapshot is saved. */
  snapshot(): IterableIterator<Uint8Array> {
    return [new TextEncoder().encode(JSON.stringify([...this.#payments]))].values();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#payments = new Set(JSON.parse(await text(chunks)) as string[]);
  }
}
