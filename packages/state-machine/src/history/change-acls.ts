import type { StoredAcl } from '../store/acl-table.ts';
import { STRIDE } from './change-fields.ts';

/**
 * For each change in the history, the ACLs that the znode and its parent had at that time. Watch
 * events are authorized by these, because the znode may be gone when its event is sent. A change is
 * identified by the offset of its row.
 */
export class ChangeAcls {
  /** The approximate bytes of memory of the distinct ACLs that the change history refers to. */
  chargedBytes = 0;
  readonly #acls: (StoredAcl | undefined)[];

  constructor(changesMax: number) {
    this.#acls = new Array<StoredAcl | undefined>(2 * changesMax).fill(undefined);
  }

  own(at: number): StoredAcl | undefined {
    return this.#acls[2 * (at / STRIDE)];
  }

  parent(at: number): StoredAcl | undefined {
    return this.#acls[2 * (at / STRIDE) + 1];
  }

  set(at: number, own: StoredAcl | undefined, parent: StoredAcl | undefined): void {
    this.#put(2 * (at / STRIDE), own);
    this.#put(2 * (at / STRIDE) + 1, parent);
  }

  clear(): void {
    for (let i = 0; i < this.#acls.length && this.chargedBytes > 0; i++) this.#put(i, undefined);
  }

  #put(index: number, acl: StoredAcl | undefined): void {
    const previous = this.#acls[index];
    if (previous !== undefined && --previous.changes === 0) this.chargedBytes -= previous.chargedBytes;
    if (acl !== undefined && acl.changes++ === 0) this.chargedBytes += acl.chargedBytes;
    this.#acls[index] = acl;
  }
}
