import { type CallOptions, type Client, isZklError, type Transaction } from '@zkl/client-sdk';
import { IMPLICIT_CONTAINER } from '@zkl/client-sdk/internal/tools';
import { CommandError } from '../output/explain-error.ts';
import { hexZxid } from '../base/format-zxid.ts';
import { containerCopyOf } from './container-copy.ts';
import { COPY_MARK } from './copied-queue-items.ts';
import type { Step } from './plan-changes.ts';

/** The limits on one transaction, with room for its header. Comparisons count as operations. */
export const OPERATIONS_MAX = 1_024;
const WRITE_BYTES_MAX = 4 * 1024 * 1024 - 4_096;
const REPLACED_BYTES_MAX = 16 * 1024 * 1024;
/** What an operation adds to either size, in addition to its path and data. */
const OPERATION_BYTES = 256;

/** Divides a sequence of writes into transactions. */
export class Batcher {
  /** The number of transactions so far. */
  count = 0;
  #operations = OPERATIONS_MAX;
  #writeBytes = 0;
  #replacedBytes = 0;

  /** Adds a write, and returns true if it starts a new transaction. */
  add({ path, wanted, current, copy = '', isCopiedItem, keepsNext: reserved = 0 }: Step): boolean {
    const pathBytes = Buffer.byteLength(path);
    // The write to an existing znode comes with a comparison, a container or a copied item with a
    // second step, and a copy with a check.
    const own = (current || wanted?.container ? 2 : 1) + (isCopiedItem ? 1 : 0);
    const operations = own + (copy ? 1 : 0);
    const pathsBytes = pathBytes * own + Buffer.byteLength(copy);
    const writeBytes = OPERATION_BYTES + pathsBytes + (wanted?.data?.length ?? 0);
    const replacedBytes = OPERATION_BYTES + pathBytes + (current?.data?.length ?? 0);
    const reservedBytes = 2 * reserved * (OPERATION_BYTES + pathBytes);
    const isFull =
      this.#operations + operations + 2 * reserved > OPERATIONS_MAX ||
      this.#writeBytes + writeBytes + reservedBytes > WRITE_BYTES_MAX ||
      this.#replacedBytes + replacedBytes + reservedBytes > REPLACED_BYTES_MAX;
    if (isFull) [this.count, this.#operations, this.#writeBytes, this.#replacedBytes] = [this.count + 1, 0, 0, 0];
    this.#operations += operations;
    this.#writeBytes += writeBytes;
    this.#replacedBytes += replacedBytes;
    return isFull;
  }
}

export interface WriteOptions {
  readonly call: CallOptions;
  /** Called after each transaction, with its writes. */
  readonly onCommitted: (writes: readonly Step[], zxid: bigint) => void;
  /** Called before a transaction is split because the servers have a lower size limit. */
  readonly onSplit: () => Promise<void>;
}

/**
 * Commits the writes in order, in as few transactions as possible. Only one is in flight, so
 * nothing is written after a failure: `mv` relies on that to delete only what it has copied.
 *
 * @throws CommandError CHANGED if a znode has changed since it was read; ZklError.
 */
export async function writeChanges(client: Client, writes: Iterable<Step>, options: WriteOptions): Promise<void> {
  const batcher = new Batcher();
  let batch: Step[] = [];
  let inFlight: Promise<void> | undefined;
  try {
    for (const step of writes) {
      if (batcher.add(step) && batch.length > 0) {
        await inFlight;
        inFlight = commit(client, batch, options);
        // The failure is handled by the next `await`. Meanwhile, let the request leave.
        await Promise.race([inFlight.catch(() => undefined), new Promise(setImmediate)]);
        batch = [];
      }
      batch.push(step);
    }
  } finally {
    await inFlight;
  }
  if (batch.length > 0) await commit(client, batch, options);
}

async function commit(client: Client, batch: readonly Step[], options: WriteOptions): Promise<void> {
  const { call, onCommitted, onSplit } = options;
  const transaction = client.transaction();
  // A version would not do: it starts at 0 again if the znode is deleted and created.
  for (const { path, current, since } of batch) if (current) transaction.when(path, { mzxid: ['<', since + 1n] });
  for (const step of batch) addOperation(transaction, step);
  try {
    const { branch, zxid } = await transaction.otherwise().commit(call);
    if (branch === 'then') return onCommitted(batch, zxid);
  } catch (error) {
    if (!isZklError(error)) throw error;
    const middle = error.code === 'MESSAGE_TOO_LARGE' && error.outcome === 'rejected' ? middleOf(batch) : 0;
    if (middle > 0) {
      await onSplit();
      await commit(client, batch.slice(0, middle), options);
      return commit(client, batch.slice(middle), options);
    }
    const step = batch.find(({ path }) => path === error.path);
    const moved = batch.find(({ copy }) => copy !== undefined && copy === error.path);
    if (moved && !step && error.code === 'NO_NODE')
      throw new CommandError('CHANGED', `${moved.copy}, the copy of ${moved.path}, was deleted by another client`);
    const what = step?.kind === 'advance' && error.code === 'NO_NODE' ? 'was deleted' : CONFLICTS[error.code];
    throw step && what ? changed(step, what) : error;
  }
  throw await findChanged(client, batch, call);
}

/** Where to split a batch without parting the writes that belong together. 0 if there is no way. */
function middleOf(batch: readonly Step[]): number {
  const starts: number[] = [];
  for (let at = 0; at < batch.length; at += 1 + (batch[at]!.keepsNext ?? 0)) starts.push(at);
  return starts[starts.length >> 1]!;
}

const CONFLICTS: Readonly<Record<string, string>> = {
  NODE_EXISTS: 'was created',
  NO_NODE: 'has lost its parent',
  NO_CHILDREN_FOR_EPHEMERALS: 'now has an ephemeral parent',
  NOT_EMPTY: 'has a new child',
};

function addOperation(transaction: Transaction, { kind, path, wanted, copy, next = 0, isCopiedItem }: Step): void {
  const data = wanted?.data ?? null;
  const container = containerCopyOf(path, wanted);
  // Unlike a comparison, a check also sees a copy that this transaction creates.
  if (copy !== undefined) transaction.check(copy);
  if (kind === 'delete') transaction.delete(path);
  else if (kind === 'advance') transaction.advanceSequence(path, next);
  else if (kind === 'update') transaction.set(path, data);
  else if (container === 'implicit') transaction.create(path, data, IMPLICIT_CONTAINER);
  // The check keeps the marker of a following implicit container from covering this one.
  else if (container === 'container') transaction.create(path, data, { mode: 'container' }).check(path);
  else transaction.create(path, data, { ttlMs: wanted?.ttlMs });
  if (isCopiedItem) transaction.advanceSequence(path, COPY_MARK);
}

/** A transaction does not say which comparison failed. */
async function findChanged(client: Client, batch: readonly Step[], call: CallOptions): Promise<Error> {
  const guarded = batch.filter(({ current }) => current);
  const stats = await Promise.all(guarded.map(({ path }) => client.exists(path, call)));
  const index = stats.findIndex((stat, at) => stat === undefined || stat.mzxid > guarded[at]!.since);
  const step = guarded[Math.max(index, 0)]!;
  const stat = stats[Math.max(index, 0)];
  return changed(step, !stat ? 'was deleted' : stat.czxid > step.since ? 'was deleted and created again' : 'was set');
}

/** The error for a znode that another client has changed since the plan was made. */
export function changed({ path, since }: Step, what: string): CommandError {
  return new CommandError('CHANGED', `${path} ${what} after it was compared at zxid ${hexZxid(since)}`);
}
