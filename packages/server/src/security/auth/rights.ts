/** Rights at a path, as bit flags. */
export const READ = 1;
export const WRITE = 2;
export const ADMIN = 4;
/**
 * The right to check whether a znode exists. Implied by `read`, by any grant on a descendant, and
 * for the root by any grant.
 */
export const EXISTS = 8;

/** The bits that each right in a grant's `allow` list stands for. */
export const PATH_RIGHTS = {
  read: READ | EXISTS,
  write: WRITE,
  admin: ADMIN | WRITE | READ | EXISTS,
  /** Counts only for ZooKeeper clients: other protocols ignore ACLs, and could bypass them. */
  zookeeper: WRITE | READ | EXISTS,
} as const;

export type PathRight = keyof typeof PATH_RIGHTS;
export const PATH_RIGHT_NAMES = Object.keys(PATH_RIGHTS) as readonly PathRight[];

export const CLUSTER_RIGHT_NAMES = ['observe', 'operate'] as const;
export type ClusterRight = (typeof CLUSTER_RIGHT_NAMES)[number];

/** Combines the names of rights into a bit mask. */
export function rightsOf(words: readonly PathRight[]): number {
  return words.reduce((bits, word) => bits | PATH_RIGHTS[word], 0);
}

/** Names the rights that a grant must allow to cover the bit mask, for error messages. */
export function describeRights(rights: number): string {
  if ((rights & ADMIN) !== 0) return 'admin';
  if ((rights & WRITE) === 0) return 'read';
  return rights === WRITE ? 'write' : 'read and write';
}
