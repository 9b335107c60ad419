import {
  CommandReader,
  CompareReader,
  KIND_AS,
  KIND_DELETE,
  KIND_DELETE_RECURSIVE,
  KIND_TRANSACTION,
  PATH_BYTES_MAX,
} from '@zkl/wire';
import type { Caller } from './caller.ts';
import { KIND_NEEDS, NEEDS, UNKNOWN, type Requirement } from './required-rights.ts';
import { ADMIN, READ, WRITE, describeRights } from './rights.ts';

/** A right that a call requires and the caller does not have. */
export interface MissingRight {
  readonly method: string;
  /**
   * The missing right as it appears in the error message, such as `write`, `observe` or `any
   * grant`.
   */
  readonly needs: string;
  /**
   * The path at which the right is missing. It comes from the request, so it reveals nothing about
   * the tree.
   */
  readonly path?: string | undefined;
}

const SLASH = 0x2f;
const step = new CommandReader();
const comparison = new CompareReader();
const decoder = new TextDecoder();

/**
 * Checks a requirement from `required-rights.ts` at a path. Returns the missing right, or undefined
 * if the caller is authorized.
 */
export function missingRight(caller: Caller, line: Requirement, askedPath = '/'): MissingRight | undefined {
  const { method, need, rights, path = askedPath } = line;
  if (rights !== undefined && !caller.mayAt(rights, path)) return { method, needs: describeRights(rights), path };
  return need === undefined || caller.meets(need) ? undefined : { method, needs: need };
}

/**
 * Returns the first right that the caller is missing for the command, or transaction step, in
 * `reader`.
 */
export function missingRightForCommand(caller: Caller, reader: CommandReader): MissingRight | undefined {
  const line = KIND_NEEDS.get(reader.callerLength < 0 ? reader.kind : KIND_AS) ?? UNKNOWN;
  if (reader.kind === KIND_TRANSACTION) {
    const missing =
      missingRightForComparisons(caller, reader) ??
      missingRightForSteps(caller, reader.bytes, reader.thenStart, reader.thenCount) ??
      missingRightForSteps(caller, reader.bytes, reader.elseStart, reader.elseCount);
    if (missing !== undefined) return { ...missing, method: line.method };
  }
  if (!reader.hasPath || line.rights === undefined) return missingRight(caller, line);
  const { bytes, pathStart } = reader;
  // A create with `ifAbsent` returns the existing znode, so it also requires `read`.
  const rights = reader.ifAbsent ? line.rights | READ : line.rights;
  const end = reader.sequential ? endOfParent(reader) : reader.pathEnd;
  if (caller.may(rights, bytes, pathStart, end)) return undefined;
  return { method: line.method, needs: describeRights(rights), path: textOf(bytes, pathStart, end) };
}

/**
 * Whether the command, or a step in either branch of a transaction, deletes at a path where the
 * caller may not remove quotas. A grant covers its subtree, so the descendants need no check.
 */
export function deletesWithoutAdmin(caller: Caller, reader: CommandReader): boolean {
  const { kind, bytes } = reader;
  if (kind === KIND_DELETE || kind === KIND_DELETE_RECURSIVE)
    return !caller.may(ADMIN, bytes, reader.pathStart, reader.pathEnd);
  return (
    kind === KIND_TRANSACTION &&
    (stepsDeleteWithoutAdmin(caller, bytes, reader.thenStart, reader.thenCount) ||
      stepsDeleteWithoutAdmin(caller, bytes, reader.elseStart, reader.elseCount))
  );
}

function stepsDeleteWithoutAdmin(caller: Caller, bytes: Uint8Array, start: number, count: number): boolean {
  for (let i = 0, at = start; i < count; i++) {
    at = step.readOperation(bytes, at, bytes.length);
    if (deletesWithoutAdmin(caller, step)) return true;
  }
  return false;
}

/**
 * Counts the ancestors of the command's path that the caller may not write. A grant covers its
 * subtree, so they are the leading components of the path.
 */
export function unwritableDepth(caller: Caller, { bytes, pathStart, pathEnd }: CommandReader): number {
  let depth = 0;
  for (let at = pathStart + 1; at < pathEnd; at++) {
    if (bytes[at] !== SLASH) continue;
    if (caller.may(WRITE, bytes, pathStart, at)) break;
    depth++;
  }
  return depth;
}

/**
 * Returns the end offset of the parent path. A sequential create is checked at the parent, because
 * the prefix `/app` creates `/app0000000001`, which a grant at `/app` does not cover.
 */
function endOfParent({ bytes, pathStart, pathEnd }: CommandReader): number {
  for (let at = pathEnd - 1; at > pathStart; at--) if (bytes[at] === SLASH) return at;
  return Math.min(pathStart + 1, pathEnd);
}

function missingRightForComparisons(
  caller: Caller,
  { bytes, listStart, listCount }: CommandReader,
): MissingRight | undefined {
  const { method, rights } = NEEDS.comparison;
  for (let i = 0, at = listStart; i < listCount; i++) {
    at = comparison.read(bytes, at, bytes.length);
    const { pathStart, pathEnd } = comparison;
    if (caller.may(rights, bytes, pathStart, pathEnd)) continue;
    return { method, needs: describeRights(rights), path: textOf(bytes, pathStart, pathEnd) };
  }
  return undefined;
}

function missingRightForSteps(
  caller: Caller,
  bytes: Uint8Array,
  start: number,
  count: number,
): MissingRight | undefined {
  for (let i = 0, at = start; i < count; i++) {
    at = step.readOperation(bytes, at, bytes.length);
    const missing = missingRightForCommand(caller, step);
    if (missing !== undefined) return missing;
  }
  return undefined;
}

/**
 * Decodes a path for an error message. The bytes are not validated yet, so they may be invalid
 * UTF-8 or as long as the whole request.
 */
function textOf(bytes: Uint8Array, start: number, end: number): string {
  return decoder.decode(bytes.subarray(start, Math.min(end, start + PATH_BYTES_MAX)));
}
