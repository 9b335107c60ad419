import type { WatchScope, ChangeType } from '@zkl/wire';

/** The bit for each change type in a watch's `types` filter. */
export const TYPE_BITS: Readonly<Record<ChangeType, number>> = { created: 1, set: 2, deleted: 4 };

export const ALL_TYPES = 7;

/** Defines which changes a watch reports, and which fields its events carry. */
export interface WatchSpec {
  readonly scope: WatchScope;
  /** The watched path. It must be valid, but the znode need not exist. */
  readonly path: string;
  /** The change types to report, as a mask of `TYPE_BITS`. */
  readonly types: number;
  readonly withData: boolean;
  readonly withStat: boolean;
  readonly withPrevious: boolean;
  /** Snapshots contain no znodes, and so only report that changes were missed. */
  readonly reportGaps?: boolean;
}

/** The bits of `flagsOf`. */
export const FLAG_DATA = 1;
export const FLAG_STAT = 2;
export const FLAG_PREVIOUS = 4;

/** Encodes a watch's optional event fields as three bits. Watches with equal bits share events. */
export function flagsOf({ withData, withStat, withPrevious }: WatchSpec): number {
  return (withData ? FLAG_DATA : 0) | (withStat ? FLAG_STAT : 0) | (withPrevious ? FLAG_PREVIOUS : 0);
}

/** Returns the path of a znode's parent, or undefined for the root. */
export function parentOf(path: string): string | undefined {
  if (path === '/') return undefined;
  const slash = path.lastIndexOf('/');
  return slash === 0 ? '/' : path.slice(0, slash);
}

/** Whether a change of this type at this path must be reported to the watch. */
export function matches(spec: WatchSpec, type: ChangeType, path: string): boolean {
  if ((spec.types & TYPE_BITS[type]) === 0) return false;
  return path === spec.path ? spec.scope !== 'children' || type !== 'set' : inScope(spec, path);
}

/** Whether the znode at `path` is covered by the watch. The watched path itself always is. */
export function inScope(spec: WatchSpec, path: string): boolean {
  if (path === spec.path) return true;
  if (spec.scope === 'children') return parentOf(path) === spec.path;
  return spec.scope === 'subtree' && inSubtree(spec.path, path);
}

function inSubtree(top: string, path: string): boolean {
  if (!path.startsWith(top)) return false;
  return path.length === top.length || top === '/' || path.charCodeAt(top.length) === SLASH;
}

const SLASH = 47;
