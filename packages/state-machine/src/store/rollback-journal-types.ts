import type { Quota } from '@zkl/wire';
import type { StoredAcl } from './acl-table.ts';

/** Everything that is needed to restore a removed znode when a transaction is rolled back. */
export interface RemovedNode {
  readonly slot: number;
  readonly name: Uint8Array;
  readonly value: Uint8Array;
  readonly image: readonly number[];
  readonly mode: number;
  readonly params: readonly [number, number] | undefined;
  readonly quota: Quota | undefined;
  readonly acl: StoredAcl | undefined;
}

/** Is notified before each change to the store, so that the change can be undone. */
export interface Journal {
  onInsert(slot: number, parent: number): void;
  onSet(slot: number): void;
  onKeep(slot: number): void;
  onRemove(slot: number, parent: number): void;
}
