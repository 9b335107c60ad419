import { PARENTS_DEPTH_MAX } from '@zkl/wire';
import type { CreateOptions } from '../api/call-options.ts';
import type { AnyCreate } from './send-create.ts';

/** All copies of this package share it, and a client that does not know it sends a plain create. */
const KEY = Symbol.for('zkl.withContainers');

/**
 * Spread into the options of a recipe's create. The same write then adds missing parents as
 * implicit containers, so that no later call overtakes it. It still fails with `NO_NODE` below
 * feature level 8, for a very deep path, and for a parent outside the chroot or the caller's grant.
 */
export const WITH_CONTAINERS = { [KEY]: true } as CreateOptions;

/** Applies {@link WITH_CONTAINERS}, if `options` has it. The create's path includes `root`. */
export function withContainers(create: AnyCreate, options: CreateOptions, root: string): AnyCreate {
  if (!(KEY in options) || create.kind !== 'create' || depthOf(create.path) > PARENTS_DEPTH_MAX) return create;
  return { ...create, kind: 'createWithParents', containers: true, requiredDepth: depthOf(root) };
}

function depthOf(path: string): number {
  return path.split('/').length - 1;
}
