const IS_IMPLICIT: unique symbol = Symbol.for('zkl.implicitContainer');

/**
 * Spread into the options of a create with which a recipe adds a missing part of its path. The
 * cluster deletes that znode when it is no longer used, unless a user has written to it.
 */
export const IMPLICIT_CONTAINER = { mode: 'container', [IS_IMPLICIT]: true } as { readonly mode: 'container' };

export function isImplicitContainer(options: object): boolean {
  return (options as { readonly [IS_IMPLICIT]?: true })[IS_IMPLICIT] === true;
}

const LEAVES_EXISTING: unique symbol = Symbol.for('zkl.leavesExisting');

/**
 * The options of a persistent create without data that does not change an existing znode.
 * `ifAbsent` alone would make an implicit container persistent.
 */
export const ONLY_IF_ABSENT = { ifAbsent: true, [LEAVES_EXISTING]: true } as { readonly ifAbsent: true };

export function isOnlyIfAbsent(options: object): boolean {
  return (options as { readonly [LEAVES_EXISTING]?: true })[LEAVES_EXISTING] === true;
}
