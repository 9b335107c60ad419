import { MODE_CONTAINER, nameHash, type Zxid } from '@zkl/wire';
import { expect, it } from 'vitest';
import { bytesOf } from '../testing/block-feeder.ts';
import { ColumnStore } from './column-store.ts';
import * as f from './node-fields.ts';

/** A store of container znodes, in which each write takes the next zxid. */
class Containers {
  readonly store = ColumnStore.withRoot();
  counter = 0;

  get #moment() {
    this.counter += 1;
    return { epoch: 1, counter: this.counter, timeLow: 0, timeHigh: 0 };
  }

  make(name: string): number {
    const node = this.#insert(this.store.root, name);
    this.store.extras.setMode(node, MODE_CONTAINER, 0, 0);
    return node;
  }

  /** Creates a child of the container, and deletes it again. */
  use(node: number): void {
    this.store.remove(this.#insert(node, 'child'), this.#moment);
  }

  found(limit = 10, until = this.counter): number[] {
    return this.store.extras.emptyContainers(limit, ({ counter }: Zxid) => counter <= until);
  }

  #insert(parent: number, name: string): number {
    const bytes = bytesOf(name);
    const hash = nameHash(bytes, 0, bytes.length, 0);
    return this.store.insert(parent, { bytes, start: 0, end: bytes.length, hash }, bytes, 0, -1, this.#moment);
  }
}

it('emptyContainers lists the longest-empty first, and omits containers that were used again', () => {
  const containers = new Containers();
  const [a, b, c] = ['a', 'b', 'c'].map((name) => containers.make(name)) as [number, number, number];
  expect(containers.found()).toEqual([]);
  for (const node of [a, b, c]) containers.use(node);
  expect(containers.found()).toEqual([a, b, c]);
  expect(containers.found(2)).toEqual([a, b]);
  const before = containers.counter;
  containers.use(a);
  expect(containers.found()).toEqual([b, c, a]);
  expect(containers.found(10, before)).toEqual([b, c]);
  containers.use(c);
  containers.use(b);
  expect(containers.found(10, before)).toEqual([]);
  expect(containers.found()).toEqual([a, c, b]);
});

it('emptyContainers immediately lists a container that has used half of its sequence numbers', () => {
  const containers = new Containers();
  const [young, busy] = [containers.make('young'), containers.make('busy')];
  containers.use(young);
  containers.store.table.rows.set(busy, f.CREATES, 2 ** 31 - 2);
  containers.use(busy);
  expect(containers.found(10, 0)).toEqual([]);
  containers.use(busy);
  expect(containers.found(10, 0)).toEqual([busy]);
  expect(containers.found()).toEqual([busy, young]);
});
