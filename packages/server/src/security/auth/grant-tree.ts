import { nameHash, nameHashStep } from '@zkl/wire';
import { EXISTS } from './rights.js';

const SLASH = 0x2f;
const SEED = 0x1505;
/** Keeps a hash a small integer, which a Map looks up fastest. */
const HASH_MASK = 0x3fff_ffff;

interface GrantNode {
  /** Its bytes. A plain array is quicker to reach than a typed one with a buffer of its own. */
  readonly name: readonly number[];
  /** Another child of the same parent with the same hash. */
  readonly next: GrantNode | undefined;
  rights: number;
  children: Map<number, GrantNode> | undefined;
}

/**
 * The grants of one caller, by the components of their paths. A look-up reads the bytes of a path
 * and makes nothing. Its cost does not depend on the number of grants.
 */
export class GrantTree {
  readonly #root: GrantNode = { name: [], next: undefined, rights: 0, children: undefined };

  /** Grants rights at a valid path, and below it. */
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
   * The rights at the path in bytes `start` to `end`. It need not be valid: the state machine
   * refuses `..` and empty components, and never resolves them.
   */
  rightsAt(bytes: Uint8Array, start: number, end: number): number {
    let node = this.#root;
    let { rights } = node;
    if (start >= end || bytes[start] !== SLASH) return rights;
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
