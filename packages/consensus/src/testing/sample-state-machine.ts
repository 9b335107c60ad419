import { text } from 'node:stream/consumers';
import type { Block } from '../core/block.ts';
import { splitOperations } from '../node/block-payload-codec.ts';
import type { StateMachine } from '../node/ports.ts';

/** A correct state machine, whose methods tests replace with faulty ones. */
export class TextList implements StateMachine<number> {
  items: string[] = [];

  apply({ payload }: Block): number[] {
    return splitOperations(payload).map((bytes) => this.items.push(new TextDecoder().decode(bytes)));
  }

  snapshot(): IterableIterator<Uint8Array> {
    return linesOf([...this.items]);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.items = (await text(chunks)).split('\n').slice(0, -1);
  }
}

/** Untyped, because a JavaScript program can pass anything. */
export type Overrides = Record<string, unknown> & ThisType<TextList>;

export function textListWith(overrides: Overrides): TextList {
  return Object.assign(new TextList(), overrides);
}

export function* linesOf(items: readonly string[]): IterableIterator<Uint8Array> {
  for (const item of items) yield Buffer.from(`${item}\n`);
}
