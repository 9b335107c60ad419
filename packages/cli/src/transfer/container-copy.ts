import { holdsAssignment, isBareContainer } from '@zkl/client-sdk/internal/tools';
import type { Entry } from './subtree-entry.ts';

/**
 * The kind of znode that the copy of a container is, or undefined for any other source. A source
 * does not say whether a recipe has created the container, so the copy must not lose a value that
 * it has or gets later. Only the recipe for partitions sets a value that should end with it.
 */
export function containerCopyOf(
  path: string,
  source: Entry | undefined,
): 'implicit' | 'container' | 'persistent' | undefined {
  if (source?.container !== true) return undefined;
  if (holdsAssignment(path, source)) return 'container';
  return isBareContainer(source) ? 'implicit' : 'persistent';
}
