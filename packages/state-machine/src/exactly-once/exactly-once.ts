import {
  ByteWriter,
  CommandReader,
  decodeResult,
  type ErrorCode,
  KIND_GET,
  KIND_TRANSACTION,
  LEVEL_OF_RESERVES,
  reserveOf,
  type Result,
  utf8Length,
  writeResult,
} from '@zkl/wire';
import * as c from './client-table.ts';
import { ClientTable } from './client-table.ts';
import { assert } from '../assert.ts';
import { CLIENTS_DROPPED_PER_WRITE_MAX, STEADY_STEP_MS_MAX, type StateLimits } from '../limits.ts';
import { highWord, joinWords, lowWord } from '../store/node-fields.ts';
import { ReplyTable } from './reply-table.ts';
import { NO_SLOT } from '../store/slot-hash-index.ts';
import type { Moment } from '../store/write-stamps.ts';

/** Once the stored replies exceed their limit, a client may still store this many small ones. */
const REPLIES_IN_RESERVE_MAX = 16;

/**
 * The decision about a write: `apply` it and `remember` its result; return this stored result,
 * because it is a retry; or reject it with this code.
 */
export type Admission = 'apply' | Result | ErrorCode;

/**
 * A client that loses a response cannot know whether its write was applied, so it retries. This
 * table makes that safe. For each client it stores the results of the writes that were applied but
 * whose responses the client has not acknowledged. A retry gets the stored result and changes
 * nothing.
 *
 * A client is never evicted to make space for another, because a retry of a forgotten write would
 * be applied twice. When the table is full, new clients are rejected. Only a client that was idle
 * for the whole retention period is dropped; if it returns and claims earlier responses, it gets
 * CLIENT_FORGOTTEN. Each write drops at most a few clients, so all servers drop the same ones at
 * the same zxid.
 *
 * Idle time is measured in *monotonic log time*: the sum of the steps of the leader's wall clock
 * from block to block, where a step back counts as 0 and a step forward as at most
 * STEADY_STEP_MS_MAX. With the plain wall clock, a leader whose clock is an hour ahead would drop a
 * client that is about to retry, and the retry would be applied twice.
 *
 * An ordered write is applied only after the write with the previous request id. Pipelined writes
 * therefore keep their order even if they are lost, repeated or reordered in transit. A write that
 * is rejected before it is applied, with TOO_MANY_REQUESTS for example, blocks the later ones.
 */
export class ExactlyOnce {
  readonly clients: ClientTable;
  readonly replies = new ReplyTable();
  readonly #limits: StateLimits;
  readonly #level: () => number;
  readonly #writer = new ByteWriter();
  readonly #operation = new CommandReader();
  /** The client-table row of the write being applied, under which its result will be stored. */
  #client = NO_SLOT;
  #beforeChange: ((slot: number) => void) | undefined;
  /** The leader's wall clock at the last block. */
  blockMs = 0;
  /** Monotonic log time: roughly the milliseconds since the cluster's first block. */
  steadyMs = 0;

  constructor(limits: StateLimits, seed: number, level: () => number) {
    this.#level = level;
    this.#limits = limits;
    this.clients = new ClientTable(seed);
  }

  /** Sets or removes the callback that runs before a client or its replies change. */
  observe(beforeChange: ((slot: number) => void) | undefined): void {
    this.#beforeChange = beforeChange;
  }

  /** Advances the clock by which idle clients expire. Call it before each block's writes. */
  passTime(blockMs: number): void {
    this.steadyMs += Math.min(Math.max(0, blockMs - this.blockMs), STEADY_STEP_MS_MAX);
    this.blockMs = blockMs;
  }

  /**
   * Drops clients that have been idle for too long. Called for every write, with or without a write
   * id.
   */
  expire(): void {
    const deadlineMs = this.steadyMs - this.#limits.clientRetentionMs;
    for (let i = 0; i < CLIENTS_DROPPED_PER_WRITE_MAX; i++) {
      const oldest = this.clients.oldest;
      if (oldest === NO_SLOT || this.#seenMs(oldest) >= deadlineMs) return;
      this.#drop(oldest);
    }
  }

  /**
   * Decides whether a write with an id is applied, rejected, or answered with its stored result.
   */
  admit(reader: CommandReader, moment: Moment): Admission {
    const client = this.clients.find(reader.bytes, reader.clientStart, reader.clientEnd);
    if (client === NO_SLOT) return this.#admitNew(reader, moment);
    const owner = reader.callerLength < 0 ? undefined : this.clients.ownerOf(client);
    // Check the owner before changing the row, or another caller could acknowledge the owner's
    // requests. A renamed caller is rejected here too: its write may be a retry, and it needs a new
    // client id.
    if (owner !== undefined && !isCaller(owner, reader)) return 'CLIENT_FORGOTTEN';
    this.#client = client;
    this.#beforeChange?.(client);
    if (owner === undefined) this.#claim(client, reader);
    this.#recordActivity(client, reader.answeredThrough, moment);
    const { requestId } = reader;
    const answered = this.answeredThrough(client);
    if (requestId <= answered) return 'STALE_REQUEST';
    const last = this.clients.rows.get(client, c.LAST);
    const newest = last === 0 ? 0 : this.replies.requestId(last - 1);
    // The usual case: a request id above all stored ones is new, and needs no search.
    const reply = requestId > newest ? NO_SLOT : this.#findReply(client, requestId);
    if (reply !== NO_SLOT) return this.#recall(reply);
    // An ordered write must directly follow the highest request that was applied or acknowledged.
    if (reader.ordered && requestId !== Math.max(answered, newest) + 1) return 'OUT_OF_ORDER';
    return this.#canStoreReply(reader, this.clients.rows.get(client, c.KEPT)) ? 'apply' : 'TOO_MANY_REQUESTS';
  }

  /** The halves of a hash of the client id that was just admitted. It has no seed. */
  get clientHashA(): number {
    return this.clients.rows.get(this.#client, c.ID_A);
  }

  get clientHashB(): number {
    return this.clients.rows.get(this.#client, c.ID_B);
  }

  /** Stores the result of the write just applied, so that a retry gets the same result. */
  remember(requestId: number, result: Result): void {
    this.#writer.reset();
    writeResult(result, this.#writer);
    this.keep(this.#client, requestId, this.#writer.bytes, 0, this.#writer.length);
  }

  /** Like `remember`, for the result of a set in the form that `packSetResult` takes. */
  rememberSet(requestId: number, words: Int32Array): void {
    const client = this.#client;
    const { rows } = this.clients;
    const reply = this.replies.addSet(rows.get(client, c.ID_A), rows.get(client, c.ID_B), requestId, words);
    this.#insertReply(client, requestId, reply + 1);
  }

  /**
   * Finds a stored reply by scanning from the nearer end of the client's list. An index would slow
   * down every write, whereas lists are short (`repliesPerClientMax`) and retries are rare.
   */
  #findReply(client: number, requestId: number): number {
    const { replies } = this;
    const { rows } = this.clients;
    let last = rows.get(client, c.LAST);
    let first = rows.get(client, c.FIRST);
    if (requestId - replies.requestId(first - 1) < replies.requestId(last - 1) - requestId) {
      while (first !== 0 && replies.requestId(first - 1) < requestId) first = replies.next(first - 1);
      return first !== 0 && replies.requestId(first - 1) === requestId ? first - 1 : NO_SLOT;
    }
    while (last !== 0 && replies.requestId(last - 1) > requestId) last = replies.previous(last - 1);
    return last !== 0 && replies.requestId(last - 1) === requestId ? last - 1 : NO_SLOT;
  }

  #admitNew(reader: CommandReader, moment: Moment): Admission {
    if (reader.answeredThrough > 0) return 'CLIENT_FORGOTTEN';
    // No write of this client has been applied, so its first ordered write must be number 1.
    if (reader.ordered && reader.requestId !== 1) return 'OUT_OF_ORDER';
    // The server that admits a write decides who may use the reserve.
    const { clientsMax } = this.#limits;
    const reserve = this.#level() >= LEVEL_OF_RESERVES ? reserveOf(clientsMax) : 0;
    if (this.clients.count >= clientsMax + reserve) return 'TOO_MANY_CLIENTS';
    if (!this.#canStoreReply(reader, undefined)) return 'TOO_MANY_CLIENTS';
    const client = this.clients.allocate();
    this.#beforeChange?.(client);
    this.clients.name(client, reader.bytes, reader.clientStart, reader.clientEnd);
    this.#claim(client, reader);
    this.#recordActivity(client, 0, moment);
    this.#client = client;
    return 'apply';
  }

  /** Assigns a client id that has no owner to the first named caller that uses it. */
  #claim(client: number, { bytes, callerStart, callerLength }: CommandReader): void {
    if (callerLength > 0) this.clients.setOwner(client, bytes, callerStart, callerLength);
  }

  /**
   * Marks the client as the most recently active, and drops the replies that it has acknowledged.
   */
  #recordActivity(client: number, answeredThrough: number, moment: Moment): void {
    const row = this.clients.rows.chunk(client);
    const at = this.clients.rows.at(client);
    row[at + c.SEEN_LOW] = lowWord(this.steadyMs);
    row[at + c.SEEN_HIGH] = highWord(this.steadyMs);
    row[at + c.SEEN_EPOCH] = moment.epoch;
    row[at + c.SEEN_COUNTER] = moment.counter;
    this.clients.touch(client);
    if (answeredThrough > joinWords(row[at + c.ANSWERED_LOW]!, row[at + c.ANSWERED_HIGH]!)) {
      row[at + c.ANSWERED_LOW] = lowWord(answeredThrough);
      row[at + c.ANSWERED_HIGH] = highWord(answeredThrough);
      this.#dropReplies(client, answeredThrough);
    }
    this.clients.noteChange(client);
  }

  answeredThrough(client: number): number {
    const { rows } = this.clients;
    return joinWords(rows.get(client, c.ANSWERED_LOW), rows.get(client, c.ANSWERED_HIGH));
  }

  #seenMs(client: number): number {
    const { rows } = this.clients;
    return joinWords(rows.get(client, c.SEEN_LOW), rows.get(client, c.SEEN_HIGH));
  }

  /** Whether a request was applied: its reply is stored, or the client has acknowledged it. */
  isAnswered(clientId: string, requestId: number): boolean {
    const client = this.#clientOf(clientId);
    if (client === NO_SLOT) return false;
    if (requestId <= this.answeredThrough(client)) return true;
    return this.clients.rows.get(client, c.KEPT) > 0 && this.#findReply(client, requestId) !== NO_SLOT;
  }

  #clientOf(clientId: string): number {
    const id = this.#writer;
    id.reset();
    id.text(clientId);
    return this.clients.find(id.bytes, id.length - utf8Length(clientId), id.length);
  }

  /** Returns a client's stored replies, ordered by request id. */
  repliesOf(clientId: string): { readonly requestId: number; readonly result: Result }[] {
    const replies: { requestId: number; result: Result }[] = [];
    const client = this.#clientOf(clientId);
    const first = client === NO_SLOT ? 0 : this.clients.rows.get(client, c.FIRST);
    for (let reply = first; reply !== 0; reply = this.replies.next(reply - 1)) {
      replies.push({ requestId: this.replies.requestId(reply - 1), result: this.#recall(reply - 1) });
    }
    return replies;
  }

  /** @param kept - The number of the client's stored replies, or undefined for a new client. */
  #canStoreReply(reader: CommandReader, kept: number | undefined): boolean {
    const { repliesPerClientMax, replyBytesMax } = this.#limits;
    if (kept !== undefined && kept >= repliesPerClientMax) return false;
    const excess = this.replies.chargedBytes - replyBytesMax;
    // One reply is always allowed, so that a client which sends one write at a time makes progress
    // even if other clients have used up the space.
    if (excess < 0 || kept === 0) return true;
    // The reserve keeps locks working for new clients, and for those with several writes in flight.
    if (this.#level() < LEVEL_OF_RESERVES || excess >= reserveOf(replyBytesMax)) return false;
    return (kept ?? 0) < REPLIES_IN_RESERVE_MAX && !this.#returnsValues(reader);
  }

  /** Whether the write is a transaction with a `get`, whose reply can be far larger than itself. */
  #returnsValues({ kind, bytes, thenStart, thenCount, elseStart, elseCount }: CommandReader): boolean {
    const hasGet = (start: number, count: number): boolean => {
      for (let i = 0, at = start; i < count; i++) {
        at = this.#operation.readOperation(bytes, at, bytes.length);
        if (this.#operation.kind === KIND_GET) return true;
      }
      return false;
    };
    return kind === KIND_TRANSACTION && (hasGet(thenStart, thenCount) || hasGet(elseStart, elseCount));
  }

  #recall(reply: number): Result {
    const { replies } = this;
    const start = replies.offset(reply);
    // The data in a result are views of these bytes, and the next write may reuse the stored ones.
    const result = decodeResult(replies.bytes(reply).slice(start, start + replies.length(reply)));
    assert(result !== undefined, 'a stored reply cannot be decoded');
    return result;
  }

  /** Stores an encoded result in order of request id, which nearly always means at the end. */
  keep(client: number, requestId: number, bytes: Uint8Array, start: number, length: number): void {
    const { rows } = this.clients;
    const idA = rows.get(client, c.ID_A);
    const reply = this.replies.add(idA, rows.get(client, c.ID_B), requestId, bytes, start, length);
    this.#insertReply(client, requestId, reply + 1);
  }

  /**
   * Inserts a stored reply, given as its index in the reply table + 1, into its client's list of
   * replies.
   */
  #insertReply(client: number, requestId: number, reply: number): void {
    const { replies } = this;
    const row = this.clients.rows.chunk(client);
    const at = this.clients.rows.at(client);
    let before = row[at + c.LAST]!;
    while (before !== 0 && replies.requestId(before - 1) > requestId) before = replies.previous(before - 1);
    const after = before === 0 ? row[at + c.FIRST]! : replies.next(before - 1);
    replies.join(before, reply);
    replies.join(reply, after);
    if (before === 0) row[at + c.FIRST] = reply;
    if (after === 0) row[at + c.LAST] = reply;
    row[at + c.KEPT] = row[at + c.KEPT]! + 1;
  }

  #dropReplies(client: number, through: number): void {
    const { rows } = this.clients;
    let first = rows.get(client, c.FIRST);
    let kept = rows.get(client, c.KEPT);
    while (first !== 0 && this.replies.requestId(first - 1) <= through) {
      const next = this.replies.next(first - 1);
      this.replies.remove(first - 1);
      this.replies.join(0, next);
      first = next;
      kept--;
    }
    rows.set(client, c.FIRST, first);
    if (first === 0) rows.set(client, c.LAST, 0);
    rows.set(client, c.KEPT, kept);
  }

  #drop(client: number): void {
    this.#beforeChange?.(client);
    this.#dropReplies(client, Infinity);
    this.clients.free(client);
  }
}

function isCaller(name: Uint8Array, { bytes, callerStart, callerLength }: CommandReader): boolean {
  if (name.length !== callerLength) return false;
  for (let i = 0; i < callerLength; i++) if (name[i] !== bytes[callerStart + i]) return false;
  return true;
}
