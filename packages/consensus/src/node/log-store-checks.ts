/**
 * What a log store may accept. The file store, its recovery and the memory store share these rules,
 * so that nothing is acknowledged that recovery would reject or change. Each `...Fault` function
 * returns a text that starts with the name of the invalid field, or undefined.
 */
import { type Block, endOf, endsAfter, follows } from '../core/block.ts';
import { SERVER_ID_MAX } from '../core/server-id.ts';
import { compareZxid, COUNTER_MAX, sameZxid, type Zxid, ZXID_ZERO } from '../core/zxid.ts';
import { asError } from './as-error.ts';
import { copyBytes } from './defensive-copies.ts';
import { decodeMemberList, encodeMemberList } from './member-list-codec.ts';
import type { LogRead, LogWrite } from './ports.ts';
import { classOf, isBytes } from './argument-checks.ts';

type Fault = string | undefined;
type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** The start of the message of an ARGUMENT_INVALID error, which a fault completes. */
export const ARGUMENT_REFUSED = 'The log store refused the call and changed nothing';
/** Node.js reads and writes less than 2 GiB in one call, and the headers need some of that. */
export const PAYLOAD_BYTES_MAX = 2 ** 31 - 2 ** 20;
/** The largest timestamp that a Date can hold: 100 million days from 1970. */
const TIME_MS_MAX = 8.64e15;

export function integerFault(name: string, value: unknown, min = 0, max = COUNTER_MAX): Fault {
  if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return undefined;
  return `${name} must be an integer from ${min} to ${max}, but is ${shown(value)}`;
}

export function bytesFault(name: string, value: unknown): Fault {
  if (isBytes(value)) return undefined;
  return `${name} must be a Uint8Array or a Buffer, but is ${shown(value)}`;
}

export function zxidFault(name: string, zxid: Zxid | undefined): Fault {
  return within(name, integerFault('epoch', zxid?.epoch) ?? integerFault('counter', zxid?.counter));
}

/** Checks a block's own fields, whatever its place in a log. */
export function blockFault(block: Block): Fault {
  return (
    bytesFault('payload', block?.payload) ??
    integerFault('payload.byteLength', block.payload.byteLength, 0, PAYLOAD_BYTES_MAX) ??
    integerFault('epoch', block.epoch) ??
    integerFault('leader', block.leader, 1, SERVER_ID_MAX) ??
    integerFault('firstCounter', block.firstCounter, 1) ??
    integerFault('count', block.count, 1, countMaxOf(block)) ??
    integerFault('prevEpoch', block.prevEpoch) ??
    integerFault('prevCounter', block.prevCounter) ??
    commitFault(block) ??
    timeFault(block.timeMs) ??
    membersFault(block)
  );
}

/**
 * Every write takes at least one byte. Without this limit, a tiny block could claim billions of
 * writes, and make code that iterates over them run for a long time.
 */
function countMaxOf({ payload, firstCounter }: Block): number {
  return Math.min(Math.max(payload.byteLength, 1), COUNTER_MAX - firstCounter + 1);
}

/** A JavaScript program without consensus may omit the commit point, which is then zero. */
function commitFault({ committedEpoch = 0, committedCounter = 0 }: Partial<Block>): Fault {
  return integerFault('committedEpoch', committedEpoch) ?? integerFault('committedCounter', committedCounter);
}

function timeFault(timeMs: unknown): Fault {
  if (typeof timeMs === 'number' && Math.abs(timeMs) <= TIME_MS_MAX) return undefined;
  return `timeMs must be a time such as Date.now(), but is ${shown(timeMs)}`;
}

function membersFault({ members, payload }: Block): Fault {
  if (members === undefined) return undefined;
  if (payload.byteLength > 0) return 'payload must be empty in a block with members';
  try {
    encodeMemberList(members);
    return undefined;
  } catch (error) {
    return `members cannot be stored (${asError(error).message})`;
  }
}

/** Checks all of a write that does not depend on the log's contents. */
export function writeFault(write: LogWrite): Fault {
  const list: unknown = write?.blocks;
  if (!Array.isArray(list)) return `blocks must be an array, but is ${shown(list)}`;
  const { blocks, truncateTo, hardState } = write;
  for (let at = 0; at < blocks.length; at += 1) {
    const fault = blockFault(blocks[at]!);
    if (fault !== undefined) return within(`blocks[${at}]`, fault);
  }
  const fault = truncateTo === undefined ? undefined : zxidFault('truncateTo', truncateTo);
  if (fault !== undefined || hardState === undefined) return fault;
  return (
    integerFault('hardState.acceptedEpoch', hardState?.acceptedEpoch) ??
    integerFault('hardState.currentEpoch', hardState.currentEpoch)
  );
}

/** Checks that the blocks continue a log that ends at `from`. A store allows unused counters. */
export function chainOfBlocksFault(blocks: readonly Block[], from: Zxid): Fault {
  let last = from;
  for (let at = 0; at < blocks.length; at += 1) {
    const block = blocks[at]!;
    if (!follows(block, last)) return `blocks[${at}].prevEpoch and prevCounter must be the log's end, ${placeOf(last)}`;
    if (!endsAfter(block, last)) return `blocks[${at}].epoch and firstCounter must be after ${placeOf(last)}`;
    last = endOf(block);
  }
  return undefined;
}

/**
 * Checks that a truncation leaves a log from which the state can be rebuilt.
 *
 * @param read - The result of reading after `to`.
 * @param first - The zxid up to which the log was purged.
 */
export function truncationFault(to: Zxid, read: LogRead, first: Zxid, snapshots: readonly { zxid: Zxid }[]): Fault {
  if (read.kind === 'diverged') return `truncateTo must be the end of a block, such as ${placeOf(read.at)}`;
  const remains = snapshots.some(({ zxid }) => compareZxid(first, zxid) <= 0 && compareZxid(zxid, to) <= 0);
  if (remains || sameZxid(first, ZXID_ZERO)) return undefined;
  return 'truncateTo must not be before the oldest snapshot, because the start of the log was purged';
}

/** Passes on the chunks of a snapshot, and calls `refuse` with the fault of each. */
export async function* checkedChunks(chunks: Chunks, refuse: (fault: Fault) => void): AsyncIterable<Uint8Array> {
  const source = Object(chunks) as object;
  if (!(Symbol.iterator in source || Symbol.asyncIterator in source)) {
    refuse(`chunks must be an array or another iterable, but is ${shown(chunks)}`);
  }
  for await (const chunk of chunks) {
    refuse(bytesFault('each of the chunks', chunk));
    yield chunk;
  }
}

/** Copies an array of chunks, whose owner, unlike an iterator, cannot tell when they were read. */
export function copyChunkArray(chunks: Chunks): Chunks {
  if (!Array.isArray(chunks)) return chunks;
  return chunks.map((chunk: Uint8Array) => (isBytes(chunk) ? new Uint8Array(chunk) : chunk));
}

/** Copies a valid block without its cached record, which may belong to another block. */
export function copyStoredBlock(block: Block): Block {
  const copy: Block = {
    epoch: block.epoch,
    leader: block.leader,
    firstCounter: block.firstCounter,
    count: block.count,
    prevEpoch: block.prevEpoch,
    prevCounter: block.prevCounter,
    committedEpoch: block.committedEpoch ?? 0,
    committedCounter: block.committedCounter ?? 0,
    timeMs: block.timeMs,
    payload: copyBytes(block.payload, 'payload'),
    record: undefined,
  };
  return block.members === undefined ? copy : { ...copy, members: decodeMemberList(encodeMemberList(block.members)) };
}

function within(name: string, fault: Fault): Fault {
  return fault === undefined ? undefined : `${name}.${fault}`;
}

function placeOf({ epoch, counter }: Zxid): string {
  return `epoch ${epoch}, counter ${counter}`;
}

function shown(value: unknown): string {
  return typeof value === 'number' || value === undefined || value === null
    ? String(value)
    : `of type ${classOf(value)}`;
}
