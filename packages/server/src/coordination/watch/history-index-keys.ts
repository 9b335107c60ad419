// The hashes under which `HistoryIndex` stores a change and looks up a watch. If a change matches a
// watch, they have a key in common. The reverse does not hold.
import { nameHashStep, type WatchScope, type ChangeType } from '@zkl/wire';
import { TYPE_BITS, type WatchSpec } from './watch-spec.ts';

export const KEY_BITS = 22;

/**
 * Limits a change to 32 keys. A subtree watch on a deeper path has the key of its ancestor at this
 * depth.
 */
const DEPTH_MAX = 29;
const SCOPE_BITS: Readonly<Record<WatchScope, number>> = { node: 8, children: 16, subtree: 32 };
const SLASH = 47;
const FNV_OFFSET = 0x811c9dc5 | 0;

/** Adds the keys of a change: for its znode, its parent and its ancestors. The path is in UTF-8. */
export function addChangeKeys(keys: { add(key: number): void }, type: ChangeType, path: Uint8Array): void {
  const typeBit = TYPE_BITS[type];
  let hash = FNV_OFFSET;
  for (let at = 1, depth = 0; at < path.length; depth += 1) {
    const parent = hash;
    do {
      hash = nameHashStep(hash, path[at]!);
      at += 1;
    } while (at < path.length && path[at] !== SLASH);
    if (depth <= DEPTH_MAX) keys.add(keyOf(parent, SCOPE_BITS.subtree | typeBit));
    if (at === path.length) keys.add(keyOf(parent, SCOPE_BITS.children | typeBit));
  }
  keys.add(keyOf(hash, SCOPE_BITS.node | typeBit));
}

/** The keys of a watch: for each of its types, one for its znode and one for those below. */
export function watchKeys({ scope, path, types }: WatchSpec): number[] {
  const hash = hashOf(path);
  const typeBits = Object.values(TYPE_BITS).filter((bit) => (types & bit) !== 0);
  const own = typeBits
    .filter((bit) => scope !== 'children' || bit !== TYPE_BITS.set)
    .map((bit) => keyOf(hash, SCOPE_BITS.node | bit));
  if (scope === 'node') return own;
  const top = scope === 'subtree' ? hashOf(path.split('/', DEPTH_MAX + 1).join('/')) : hash;
  return own.concat(typeBits.map((bit) => keyOf(top, SCOPE_BITS[scope] | bit)));
}

/** FNV-1a without the leading slash, so that a path's hash extends that of each ancestor. */
function hashOf(path: string): number {
  return Buffer.from(path.slice(1)).reduce(nameHashStep, FNV_OFFSET);
}

/** Multiplicative hashing: the high bits of the product depend on all bits of the input. */
function keyOf(pathHash: number, scopeAndType: number): number {
  return Math.imul(pathHash ^ scopeAndType, 0x9e3779b1) >>> (32 - KEY_BITS);
}
