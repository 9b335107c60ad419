import { nameHash, nameHashStep } from '@zkl/wire';
import { EXISTS } from './rights.ts';

const SLASH = 0x2f;
const SEED = 0x1505;
/** Limits hashes to 30 bits: V8 looks up small integers fastest in a Map. */
const HASH_MASK = 0x3fff_ffff;

interface GrantNode {
  /**
   * The UTF-8 bytes of the path component. A plain array is faster to access than a typed array
   * with its own buffer.
   */
  readonly name: readonly number[];
  /** The next sibling with the same hash (collision chain). */
  readonly next: GrantNode | undefined;
  rights: number;
  children: Map<number, GrantNode> | undefined;
}

/**
 * A trie of one caller's grants, keyed by path component. A lookup works on the encoded path
 * without allocating, and its cost does not depend on the number of grants.
 */
export class GrantTree {
  readonly #root: GrantNode = { name: [], next: undefined, rights: 0, children: undefined };

  /** Grants `rights` on `path`, which must be valid, and on its subtree. */
  add(path: string, rights: number): void {
    let node = this.#root;
    for (const component of path === '/' ? [] : path.slice(1).split('/')) {
      const name = new TextEncoder().encode(component);
      const key = nameHash(name, 0, name.length, SEED) & HASH_MASK;
      const children = (node.children ??= new Map<number, GrantNode>());
      const first = children.get(key);
      const known = withName(first, name, 0, name.length);
      node = known ?? { name: [...name], next: first, rights: 0, children: undefined };
      if (known === undefined) children.set(key, node);
    }
    node.rights |= rights;
  }

  /**
   * Returns the rights at the path encoded in `bytes` from `start` to `end`. The path need not be
   * valid: the state machine rejects `..` and empty components instead of resolving them, so they
   * cannot escape a grant.
   */
  rightsAt(bytes: Uint8Array, start: number, end: number): number {
    let node = this.#root;
    let { rights } = node;
    if (start >= end || bytes[start] !== SLASH) return rights;
    // Every grant must allow the step that marks implicit containers.
    if (end - start === 1 && rights !== 0) return rights | EXISTS;
    for (let at = start + 1; node.children !== undefined; at++) {
      if (at >= end) return rights | EXISTS;
      const first = at;
      let hash = SEED;
      for (; at < end; at++) {
        const byte = bytes[at] ?? SLASH;
        if (byte === SLASH) break;
        hash = nameHashStep(hash, byte);
      }
      const child = withName(node.children.get(hash & HASH_MASK), bytes, first, at);
      if (child === undefined) break;
      node = child;
      rights |= child.rights;
    }
    return rights;
  }
}

function withName(first: GrantNode | undefined, bytes: Uint8Array, start: number, end: number): GrantNode | undefined {
  for (let node = first; node !== undefined; node = node.next) {
    const { name } = node;
    if (name.length !== end - start) continue;
    let same = 0;
    while (same < name.length && name[same] === bytes[start + same]) same++;
    if (same === name.length) return node;
  }
  return undefined;
}
