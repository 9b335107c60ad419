import { CommandReader, CompareReader, KIND_AS, KIND_TRANSACTION, PATH_BYTES_MAX } from '@zkl/wire';
import type { Caller } from './caller.js';
import { KIND_NEEDS, NEEDS, UNKNOWN, type Line } from './needs.js';
import { READ, wordsOf } from './rights.js';

/** What a caller lacks for a call. */
export interface Lack {
  readonly method: string;
  /** In words: `write`, `observe`, `any grant`. */
  readonly needs: string;
  /** Where. It is taken from the request, and tells nothing of the tree. */
  readonly path?: string | undefined;
}

const SLASH = 0x2f;
const step = new CommandReader();
const comparison = new CompareReader();
const decoder = new TextDecoder();

/** What a caller lacks for a line of the table at a path, if anything. */
export function lackOf(caller: Caller, line: Line, askedPath = '/'): Lack | undefined {
  const { method, need, rights, path = askedPath } = line;
  if (rights !== undefined && !caller.mayAt(rights, path)) return { method, needs: wordsOf(rights), path };
  return need === undefined || caller.meets(need) ? undefined : { method, needs: need };
}

/** The first thing that a caller lacks for the command or step that the reader has read. */
export function lackOfCommand(caller: Caller, reader: CommandReader): Lack | undefined {
  const line = KIND_NEEDS.get(reader.callerLength < 0 ? reader.kind : KIND_AS) ?? UNKNOWN;
  if (reader.kind === KIND_TRANSACTION) {
    const lack =
      lackOfComparisons(caller, reader) ??
      lackOfSteps(caller, reader.bytes, reader.thenStart, reader.thenCount) ??
      lackOfSteps(caller, reader.bytes, reader.elseStart, reader.elseCount);
    if (lack !== undefined) return { ...lack, method: line.method };
  }
  if (!reader.hasPath || line.rights === undefined) return lackOf(caller, line);
  const { bytes, pathStart } = reader;
  // With `ifAbsent` the answer shows the node that is there.
  const rights = reader.ifAbsent ? line.rights | READ : line.rights;
  const end = reader.sequential ? endOfParent(reader) : reader.pathEnd;
  if (caller.may(rights, bytes, pathStart, end)) return undefined;
  return { method: line.method, needs: wordsOf(rights), path: textOf(bytes, pathStart, end) };
}

/** The prefix `/app` makes `/app0000000001`, which a grant at `/app` does not cover. */
function endOfParent({ bytes, pathStart, pathEnd }: CommandReader): number {
  for (let at = pathEnd - 1; at > pathStart; at--) if (bytes[at] === SLASH) return at;
  return Math.min(pathStart + 1, pathEnd);
}

function lackOfComparisons(caller: Caller, { bytes, listStart, listCount }: CommandReader): Lack | undefined {
  const { method, rights } = NEEDS.comparison;
  for (let i = 0, at = listStart; i < listCount; i++) {
    at = comparison.read(bytes, at, bytes.length);
    const { pathStart, pathEnd } = comparison;
    if (caller.may(rights, bytes, pathStart, pathEnd)) continue;
    return { method, needs: wordsOf(rights), path: textOf(bytes, pathStart, pathEnd) };
  }
  return undefined;
}

function lackOfSteps(caller: Caller, bytes: Uint8Array, start: number, count: number): Lack | undefined {
  for (let i = 0, at = start; i < count; i++) {
    at = step.readOperation(bytes, at, bytes.length);
    const lack = lackOfCommand(caller, step);
    if (lack !== undefined) return lack;
  }
  return undefined;
}

/** Nobody has checked these bytes yet: they may be no UTF-8, and as long as the message. */
function textOf(bytes: Uint8Array, start: number, end: number): string {
  return decoder.decode(bytes.subarray(start, Math.min(end, start + PATH_BYTES_MAX)));
}
