/**
 * How a recipe describes its znodes to `zkl undo`, and to `--prune`, which keeps each marked one.
 * No znode says that it is a recipe's, so a layout goes by names and values. Paths are absolute.
 */
import type { ChangeType } from '@zkl/wire';

/** The value of a znode, or undefined if the znode does not exist. */
export type ZnodeValue = Uint8Array | null | undefined;

/** A znode as it is, or as it once was. */
export interface ZnodeVersion {
  readonly data: ZnodeValue;
  readonly container?: boolean;
  readonly ttlMs?: number | undefined;
  /** Known only for the present version. */
  readonly mzxid?: bigint | undefined;
}

/** Is shown each version of each znode, and marks the paths of which that version is evidence. */
export type Layout = (path: string, version: ZnodeVersion, mark: (path: string, policy: UndoPolicy) => void) => void;

/** A change of a znode that is not ephemeral. */
export interface ZnodeChange {
  readonly type: ChangeType;
  readonly path: string;
  readonly before: ZnodeValue;
  readonly after: ZnodeValue;
  /** Undefined if it is unknown, because the servers have forgotten the change. */
  readonly zxid: bigint | undefined;
  /** All changes of the same write, in order. Empty if the servers have forgotten it. */
  readonly write: readonly ZnodeChange[];
  /** If the servers have forgotten it: the first change of the znode that they remember. */
  readonly next?: ZnodeChange | undefined;
  /** It is a deletion, directly after that of an ephemeral znode in the same write. */
  readonly followsEphemeral: boolean;
  /** It is a deletion, after the TTL had passed. */
  readonly isExpiry: boolean;
  /**
   * How much a deletion was part of: a write that also deleted the `parent`, a `larger` change of
   * other znodes, or only that of this znode and its descendants.
   */
  readonly extent: 'parent' | 'larger' | 'alone' | undefined;
}

/**
 * Whether a change is the work of the recipe, which decides what `undo` does about it.
 *
 * - `recipe`: it is progress, and stays.
 * - `presumed`: the same, but a mistake would look alike, so `undo` mentions it.
 * - `unknown`: it stays, and `undo` exits with 4.
 * - `other`: it is taken back.
 */
export type Attribution = 'recipe' | 'presumed' | 'unknown' | 'other';

/** What `undo` knows about a znode when it comes to one of its changes. */
export interface ChangeContext {
  /** What the znode would be without the changes that are taken back. */
  readonly kept: ZnodeValue;
  /** The znode is still the one of the state that `undo` goes back to. */
  readonly isEarlier: boolean;
  /** The user has named this path. */
  readonly isNamed: boolean;
  /** For a change of another znode. */
  readonly attributionOf: (change: ZnodeChange) => Attribution;
}

/** The znode gets the last state that its recipe gave it. */
export interface KeepLatest {
  readonly kind: 'latest';
  /**
   * How its value develops. The recipe only creates a `fixed` one, derives each value of its
   * `progress` from the one before, and writes an `independent` one whatever was there.
   */
  readonly value: 'fixed' | 'progress' | 'independent';
  /** Undefined for the usual answer: `recipe` for a creation or an expiry, or else `other`. */
  readonly attributionOf?: (change: ZnodeChange, context: ChangeContext) => Attribution | undefined;
  /** Whether `next` is an earlier state than `now`, which only a forced import or copy writes. */
  readonly isRewind?: (now: ZnodeValue, next: ZnodeValue) => boolean;
  /** It restricts the use of its parent, so both are created in one transaction. */
  readonly guardsParent?: boolean;
  /**
   * The znode is the application's, and the recipe only writes to it. So another policy may decide
   * about the other changes, and it goes back in time if the user names its path.
   */
  readonly isOverlay?: boolean;
  /**
   * What to create if the servers have forgotten its last state: the `earlier` value, or an `empty`
   * one if a descendant needs it. By default nothing, because that could repeat work.
   */
  readonly ifForgotten?: 'earlier' | 'empty';
  /** The value with which it returns after a deletion, if that must drop work in progress. */
  readonly afterDeletion?: (kept: ZnodeValue) => Uint8Array | undefined;
  /** The path at which it returns after the deletion with this zxid. */
  readonly returnsAt?: (path: string, zxid: bigint) => string;
  /** A value that supersedes every one that was written up to `zxid`, if there is such a value. */
  readonly superseding?: (known: ZnodeValue, zxid: bigint, presentZxid: bigint) => Uint8Array | undefined;
}

/** What `undo` does with a znode. Without a mark, it is the application's data, and goes back. */
export type UndoPolicy =
  | { readonly kind: 'rewind' }
  | KeepLatest
  /** It is valid only for the clients that are running, so it is neither restored nor deleted. */
  | { readonly kind: 'never' };

export const NEVER: UndoPolicy = { kind: 'never' };

export function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}
