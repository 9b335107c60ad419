import { compareZxids, nameHash, nameHashStep, type Zxid } from '@zkl/wire';
import { ELECTION_MARK } from '../election-parent-marker.ts';
import * as c from './change-fields.ts';

const SLOTS = 4_096;
export const SLASH = 0x2f;
const HASH_START = 0x811c9dc5 | 0;

/**
 * For each subtree, the last change of a TTL znode, or of a container with a value, that neither
 * the change history nor its archive has. Subtrees share the slots of a hash table, so the answer
 * may be too late, but never too early.
 *
 * A change is noted for each ancestor. The names of leases are countless and would fill the table,
 * so for the znode itself there is one slot that it shares with its siblings.
 */
export class LostValues {
  /** The epoch and the counter of each slot. */
  readonly #zxids = new Uint32Array(2 * SLOTS);

  /** Takes a change that is evicted and not archived. */
  onLost(rows: Int32Array, at: number, ring: Uint8Array): void {
    if (rows[at + c.OWNER_COUNTER] === 0 && hasValue(rows, at, ring)) this.add(rows, at, ring);
  }

  /** Notes a change, whatever its value. */
  add(rows: Int32Array, at: number, ring: Uint8Array): void {
    const start = rows[at + c.PATH]!;
    let hash = HASH_START;
    let parent = hash;
    for (let i = start; i < start + rows[at + c.PATH_LENGTH]!; i++) {
      if (ring[i] === SLASH) this.#note((parent = hash), rows, at);
      hash = nameHashStep(hash, ring[i]!);
    }
    this.#note(nameHashStep(parent, SLASH), rows, at);
  }

  through(root: Uint8Array): Zxid {
    if (root.length === 1) return this.#zxidOf(HASH_START);
    const below = this.#zxidOf(hashOf(root));
    const own = this.#zxidOf(hashOf(root, 0, root.lastIndexOf(SLASH) + 1));
    return compareZxids(below, own) > 0 ? below : own;
  }

  clear(): void {
    this.#zxids.fill(0);
  }

  #note(hash: number, rows: Int32Array, at: number): void {
    const zxids = this.#zxids;
    const slot = slotOf(hash);
    const epoch = rows[at + c.EPOCH]! >>> 0;
    const counter = rows[at + c.COUNTER]! >>> 0;
    // The archive drops changes that are older than those which the history evicts.
    if ((epoch - zxids[slot]! || counter - zxids[slot + 1]!) <= 0) return;
    zxids[slot] = epoch;
    zxids[slot + 1] = counter;
  }

  #zxidOf(hash: number): Zxid {
    return { epoch: this.#zxids[slotOf(hash)]!, counter: this.#zxids[slotOf(hash) + 1]! };
  }
}

/** The mark with which an election creates its container is no value: `undo` never restores it. */
function hasValue(rows: Int32Array, at: number, ring: Uint8Array): boolean {
  const type = rows[at + c.TYPE];
  if (type === c.TYPE_SET) return rows[at + c.DATA_LENGTH]! > 0 || rows[at + c.PREVIOUS_LENGTH]! > 0;
  const isDeletion = type === c.TYPE_DELETED;
  if (isDeletion && (rows[at + c.DELETED_FLAGS]! & c.FLAG_CONTAINER) === 0) return true;
  const start = rows[at + (isDeletion ? c.PREVIOUS : c.DATA)]!;
  const length = rows[at + (isDeletion ? c.PREVIOUS_LENGTH : c.DATA_LENGTH)]!;
  if (length !== ELECTION_MARK.length) return length > 0;
  for (let i = 0; i < length; i++) if (ring[start + i] !== ELECTION_MARK.charCodeAt(i)) return true;
  return false;
}

export function hashOf(bytes: Uint8Array, start = 0, end = bytes.length): number {
  return nameHash(bytes, start, end, HASH_START);
}

function slotOf(hash: number): number {
  return 2 * ((hash ^ (hash >>> 16)) & (SLOTS - 1));
}
