import { PATH_BYTES_MAX } from '@zkl/wire';
import { GrantTree } from './grant-tree.ts';
import type { Need } from './required-rights.ts';
import { rightsOf, WRITE, type ClusterRight, type PathRight } from './rights.ts';

/** The name of the caller without credentials. Grants to `anyone` apply to all callers. */
export const ANYONE = 'anyone';

/** A policy entry that gives rights to a caller or a group. */
export interface Grant<Right> {
  readonly to: string;
  readonly allow: readonly Right[];
  /** The 1-based line of the entry in the policy file. */
  readonly line: number;
}

export type ClusterGrant = Grant<ClusterRight>;
export type PathGrant = Grant<PathRight> & { readonly path: string };

/**
 * Scratch buffer for encoding a path. It is longer than any granted path, so truncating a longer
 * path cannot change the decision.
 */
const pathBytes = Buffer.alloc(2 * PATH_BYTES_MAX);

/** A named client of the policy, with its groups and all the grants that apply to it. */
export class Caller {
  readonly name: string;
  /** The name as it is stored in the replicated log: UTF-8, and empty for `anyone`. */
  readonly nameBytes: Uint8Array;
  readonly groups: readonly string[];
  readonly grants: readonly PathGrant[];
  readonly cluster: readonly ClusterGrant[];
  readonly #tree = new GrantTree();
  readonly #meets: Readonly<Record<Need, boolean>>;
  #asZooKeeper: Caller | undefined;

  constructor(
    name: string,
    groups: readonly string[],
    grants: readonly PathGrant[],
    cluster: readonly ClusterGrant[],
    isZooKeeper = false,
  ) {
    this.name = name;
    this.nameBytes = new TextEncoder().encode(name === ANYONE ? '' : name);
    this.groups = groups;
    this.grants = grants;
    this.cluster = cluster;
    // Drop grants that give nothing, because they would still reveal that their ancestors exist.
    const effective = grants
      .map(({ path, allow }) => ({ path, bits: rightsOf(allow.filter((one) => isZooKeeper || one !== 'zookeeper')) }))
      .filter(({ bits }) => bits !== 0);
    for (const { path, bits } of effective) this.#tree.add(path, bits);
    this.#meets = {
      nothing: true,
      'no wrong credentials': true,
      'any grant': effective.length + cluster.length > 0,
      'write somewhere': effective.some(({ bits }) => (bits & WRITE) !== 0),
      observe: cluster.length > 0,
      operate: cluster.some(({ allow }) => allow.includes('operate')),
      'to be a server': false,
    };
  }

  /** The same caller on a ZooKeeper connection, where the right `zookeeper` also counts. */
  get asZooKeeper(): Caller {
    return (this.#asZooKeeper ??= new Caller(this.name, this.groups, this.grants, this.cluster, true));
  }

  meets(need: Need): boolean {
    return this.#meets[need];
  }

  /**
   * Whether the caller has all of `rights` at the path encoded in `bytes` from `start` to `end`.
   */
  may(rights: number, bytes: Uint8Array, start: number, end: number): boolean {
    return (this.#tree.rightsAt(bytes, start, end) & rights) === rights;
  }

  /** Whether the caller has all of `rights` at `path`. */
  mayAt(rights: number, path: string): boolean {
    return this.may(rights, pathBytes, 0, pathBytes.write(path));
  }
}
