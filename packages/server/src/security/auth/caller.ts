import { PATH_BYTES_MAX } from '@zkl/wire';
import { GrantTree } from './grant-tree.js';
import type { Need } from './needs.js';
import { rightsOf, WRITE, type ClusterRight, type PathRight } from './rights.js';

/** The caller without credentials. What it may do, all callers may do. */
export const ANYONE = 'anyone';

/** An entry of the policy that allows something. */
export interface Grant<Right> {
  readonly to: string;
  readonly allow: readonly Right[];
  /** Where it stands in the file, counted from 1. */
  readonly line: number;
}

export type ClusterGrant = Grant<ClusterRight>;
export type PathGrant = Grant<PathRight> & { readonly path: string };

/** It is longer than the path of any grant, so what is cut off decides nothing. */
const pathBytes = Buffer.alloc(2 * PATH_BYTES_MAX);

/** A name, its groups, and all that one policy allows it. */
export class Caller {
  readonly name: string;
  /** As it stands in the log: empty for `anyone`. */
  readonly nameBytes: Uint8Array;
  readonly groups: readonly string[];
  readonly grants: readonly PathGrant[];
  readonly cluster: readonly ClusterGrant[];
  readonly #tree = new GrantTree();
  readonly #meets: Readonly<Record<Need, boolean>>;

  constructor(name: string, groups: readonly string[], grants: readonly PathGrant[], cluster: readonly ClusterGrant[]) {
    this.name = name;
    this.nameBytes = new TextEncoder().encode(name === ANYONE ? '' : name);
    this.groups = groups;
    this.grants = grants;
    this.cluster = cluster;
    for (const { path, allow } of grants) this.#tree.add(path, rightsOf(allow));
    this.#meets = {
      nothing: true,
      'no wrong credentials': true,
      'any grant': grants.length + cluster.length > 0,
      'write somewhere': grants.some(({ allow }) => (rightsOf(allow) & WRITE) !== 0),
      observe: cluster.length > 0,
      operate: cluster.some(({ allow }) => allow.includes('operate')),
      'to be a server': false,
    };
  }

  meets(need: Need): boolean {
    return this.#meets[need];
  }

  /** Whether it has all these rights at the path in bytes `start` to `end`. */
  may(rights: number, bytes: Uint8Array, start: number, end: number): boolean {
    return (this.#tree.rightsAt(bytes, start, end) & rights) === rights;
  }

  /** The same for a path as text. */
  mayAt(rights: number, path: string): boolean {
    return this.may(rights, pathBytes, 0, pathBytes.write(path));
  }
}
