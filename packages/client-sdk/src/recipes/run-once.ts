import { TTL_MS_MAX } from '@zkl/wire';
import { checkArguments, checkCallOptions, checkClient, copyOptions } from '../base/options/call-arguments.ts';
import { badArguments, describeValue, integerOption } from '../base/options/validate.ts';
import type { Session } from '../client/api/session.ts';
import { deferCleanup } from './internal/defer-cleanup.ts';
import { lostError, untilFirst, type QueueOptions } from './lock-queue/contender.ts';
import type { AcquireOptions, Holding, SessionHolding } from './internal/ownership/holding.ts';
import { ensureParent, RECIPE_CALL_OPTIONS, withParent, type OwnZnode } from './internal/ownership/own-znode.ts';
import { waitLimitOf, reasonOf, untilAborted } from './internal/until-aborted.ts';
import type { Client } from '../client/api/client.ts';
import { refreshFor, SessionUse } from './internal/sessions/shared-session.ts';
import { DONE } from './run-once/znode-layout.ts';
import { Work } from '../engine/work/run-user-function.ts';
import { drainOf } from './internal/internals-of.ts';
import { handOver, takeOver } from './internal/handover.ts';
import { requirePath } from '../base/options/path.ts';
import { failAs } from './internal/reword-error.ts';

export type { Holding } from './internal/ownership/holding.ts';

/** More than a record takes beside its name, and than `zkl locks` shows of a holder's data. */
const RECORD_BYTES = 300;

/** Options of {@link runOnce}. */
export interface RunOnceOptions extends AcquireOptions {
  /** The parent znode of the jobs' locks and completion records. Default: `/run-once`. */
  readonly path?: string | undefined;
  /**
   * How long a completion record is kept, in milliseconds. A call after that time runs the job
   * again. Choose more than any process can be late, and less than the time after which a slot's
   * name recurs. Each record is a znode. At most 34 years.
   */
  readonly keepMs: number;
  /**
   * The timeout of the lock's session, in milliseconds. Raise it for a function that blocks the
   * event loop; a killed holder then keeps the lock for longer. Default: that of the client.
   */
  readonly sessionTimeoutMs?: number | undefined;
}

/** The result of {@link runOnce}: either this process ran the job, or it was already done. */
export type RunOnceResult<T> = { readonly ran: true; readonly value: T } | { readonly ran: false };

/**
 * Runs `fn` unless it has already succeeded for this job and slot. Waits while another process is
 * running it.
 *
 * Guarantees: for a given job and slot, `fn` runs in at most one live process at a time, and never
 * again after it has succeeded. If `fn` fails or its process dies, the next process that asks runs
 * it. Success is recorded only if the lock was held throughout.
 *
 * Not guaranteed: that `fn` starts only once. Execution is at least once: if a process dies after
 * the work but before recording it, another process runs the job again. Derive an idempotency key
 * from the slot. The fencing token does not help here, because a repeat has a higher one.
 *
 * @param via - A client, or a session. With a client, the wait continues after an outage.
 * @param key - The name of the job, without a slash.
 * @param slot - The time slot, such as `2026-01-31` or the number of the hour, without a slash.
 * @param fn - Receives the fencing `token`, and a `signal` that is aborted when another process may
 *   take over the job, or a closing client has waited half of its `drainTimeoutMs`. Return only
 *   when the work is done; to stop early, throw.
 * @throws any error of `fn`; {@link ZklError} `SESSION_EXPIRED` or `LOCK_LOST` if the success could
 *   not be recorded; `MEMORY_FULL`, before `fn` is called, if the record would not fit; and the
 *   common errors.
 *
 * @example
 * ```ts
 * import { createClient, runOnce } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const month = new Date().toISOString().slice(0, 7);
 * await runOnce(client, 'invoices', month, async () => {
 *   const headers = { 'idempotency-key': `invoices-${month}` };
 *   const response = await fetch('https://example.org/invoices', { method: 'POST', headers });
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * }, { keepMs: 62 * 86_400_000 });
 * ```
 */
export async function runOnce<T>(
  via: Pick<Client, 'session'> | Session,
  key: string,
  slot: string | number,
  fn: (holding: Pick<Holding, 'signal' | 'token'>) => T | Promise<T>,
  options: RunOnceOptions,
): Promise<RunOnceResult<T>> {
  checkClient('runOnce', via);
  checkArguments('runOnce(via, key, slot, fn, options)', options, arguments[5]);
  checkCallOptions('runOnce', options ?? {}, ['path', 'keepMs', 'sessionTimeoutMs']);
  if (options?.keepMs === undefined)
    throw badArguments(
      'runOnce has no keepMs',
      'Pass for how many milliseconds a slot stays done, such as { keepMs: 604_800_000 } for a week',
    );
  const { path = '/run-once', keepMs, sessionTimeoutMs, ...acquire } = copyOptions(options);
  const ttlMs = integerOption('keepMs', keepMs, 1, TTL_MS_MAX, 1);
  if (sessionTimeoutMs !== undefined && !('session' in via))
    throw badArguments('runOnce cannot change the timeout of a session', 'Pass the client, or omit sessionTimeoutMs');
  checkName('key', key);
  checkName('slot', typeof slot === 'number' && Number.isFinite(slot) ? String(slot) : slot);
  const done = requirePath(`${path}/${key}${DONE}/${slot}`);
  const queueOptions = {
    call: 'runOnce',
    parentPath: `${path}/${key}/running-${slot}`,
    prefix: 'lock-',
    holder: 'function',
  } as const;
  const use = 'session' in via ? new SessionUse(via, { sessionTimeoutMs }) : undefined;
  try {
    const turn = await waitForTurn(use ?? (via as Session), queueOptions, done, acquire);
    if (turn === undefined) return { ran: false };
    const { session, entry, held } = turn;
    const job = { name: `The job ${key} for ${slot}`, path: queueOptions.parentPath, isJob: true };
    const work = new Work(drainOf(session), job, held);
    let isRecorded = false;
    await using _ = deferCleanup(() => (isRecorded ? held.releaseAtOnce() : held.releaseAfter(work)));
    return await work.run(async () => {
      const outcome = await work.call(() => fn(work.argument({ token: held.token })));
      if (outcome.kind !== 'succeeded') throw outcome.kind === 'interrupted' ? outcome.reason : outcome.error;
      work.awaitRecord('success');
      held.expectDeletion();
      await handOver(session, done, () => record(session, entry, done, ttlMs), { origin: work.origin });
      isRecorded = true;
      return { ran: true, value: outcome.value };
    });
  } finally {
    use?.leave();
  }
}

/** The lock of a slot that is not done yet. */
interface Turn {
  readonly session: Session;
  readonly entry: OwnZnode;
  readonly held: SessionHolding;
}

async function waitForTurn(
  via: SessionUse | Session,
  queueOptions: QueueOptions,
  done: string,
  options: AcquireOptions,
): Promise<Turn | undefined> {
  using limit = waitLimitOf('runOnce', queueOptions.parentPath, options, via);
  const attempt = (session: Session): Promise<Turn | undefined> => takeTurn(session, queueOptions, done, limit.signal);
  return await (via instanceof SessionUse ? via.retry(limit.signal, attempt) : attempt(via));
}

/** Acquires the slot's lock. Resolves with undefined if the job is done. */
async function takeTurn(
  session: Session,
  queueOptions: QueueOptions,
  done: string,
  signal: AbortSignal,
): Promise<Turn | undefined> {
  if (await isDone(session, done, signal)) {
    await takeOver(session, done, { signal });
    return undefined;
  }
  const entry = await untilFirst(session, queueOptions, { signal });
  const held = entry.hold(drainOf(session).workSignal('job'));
  await refreshFor(held, session, signal);
  let isDue = false;
  try {
    if (await isDone(session, done, signal)) return undefined;
    await untilAborted(reserveRecord(session, entry, done).catch(failAs('runOnce')), signal);
    isDue = true;
    return { session, entry, held };
  } finally {
    if (!isDue) await held.releaseAtOnce();
  }
}

/**
 * A full cluster still grants locks, and would refuse the record only after the work. So the queue
 * entry takes the record's space first, and `record` frees it in the write that needs it.
 */
async function reserveRecord(session: Session, entry: OwnZnode, done: string): Promise<void> {
  const parent = done.slice(0, done.lastIndexOf('/'));
  if ((await session.exists(parent, RECIPE_CALL_OPTIONS)) === undefined) {
    // A quota must fit the parent too. It cannot stay, because a job that fails would leak it.
    await ensureParent(session, parent);
    await session.delete(parent, RECIPE_CALL_OPTIONS).catch(() => undefined);
  }
  const padding = ' '.repeat(RECORD_BYTES) + done.slice(parent.length);
  const reserving = session.transaction().when(entry.path, { czxid: entry.czxid }).set(entry.path, padding);
  await reserving.otherwise().commit(RECIPE_CALL_OPTIONS);
}

/** Checks that a key or slot can be used as a znode name. @throws {@link BadArgumentsError} */
function checkName(what: 'key' | 'slot', name: unknown): void {
  const needed =
    what === 'key' ? 'Pass a string' : 'Pass a string or a number, such as date.toISOString().slice(0, 10)';
  if (typeof name !== 'string') throw badArguments(`Invalid ${what}: ${describeValue(name)}`, needed);
  if (name.includes('/'))
    throw badArguments(
      `The ${what} ${describeValue(name)} has a slash`,
      'It is a name, not a path; the option path sets the parent znode',
    );
}

/** The read is linearizable, so it sees any success that was recorded before this call. */
async function isDone(session: Session, done: string, signal: AbortSignal): Promise<boolean> {
  try {
    return (await session.exists(done, { ...RECIPE_CALL_OPTIONS, signal })) !== undefined;
  } catch (error) {
    throw reasonOf(error, signal);
  }
}

/**
 * Records the success. The write is sent on the session and is conditional on our queue entry, so
 * it fails if another process may hold the lock. It deletes the entry, whose place in a quota the
 * record takes.
 */
async function record(session: Session, { path, czxid }: OwnZnode, done: string, ttlMs: number): Promise<void> {
  const { branch } = await withParent(session, done, () => {
    const recording = session.transaction().when(path, { czxid }).delete(path);
    return recording.create(done, String(czxid), { mode: 'ttl', ttlMs }).otherwise().commit(RECIPE_CALL_OPTIONS);
  }).catch(failAs('runOnce'));
  if (branch === 'else') throw lostError(path);
}
