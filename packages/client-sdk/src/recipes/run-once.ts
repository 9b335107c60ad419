/**
 * A job that runs once for a slot of time, although many processes have it in their cron.
 *
 * Guarantees: for one job and slot, `fn` runs in one live process at a time, and not again after it
 * succeeded. If its process dies, or `fn` fails, the next process that asks runs it. The success is
 * recorded only if the lock was held until then.
 *
 * Not guaranteed: that `fn` begins only once. A process that dies after the work and before the
 * record leaves the job to another one (at least once). Let whatever it writes to check the token.
 */
import { checkCallOptions } from '../calls/call-arguments.js';
import { isZklError } from '../api/zkl-error.js';
import { badArguments, show } from '../options/validate.js';
import type { Session } from '../api/session.js';
import { lostError, untilFirst } from './contender.js';
import type { AcquireOptions, Holding } from './holding.js';
import { ensureFolder, PATIENTLY, type OwnZnode } from './own-znode.js';
import { limitOf, reasonOf } from './until-aborted.js';

export type { Holding } from './holding.js';

/** Options of {@link runOnce}. */
export interface RunOnceOptions extends AcquireOptions {
  /** The folder of the records. Default: `/run-once`. */
  readonly path?: string | undefined;
  /**
   * How long a record is kept, in milliseconds. Choose it longer than anybody may ask for the slot.
   * Default: 7 days.
   */
  readonly keepMs?: number | undefined;
}

/** The result of {@link runOnce}: this process ran the job, or it was done already. */
export type RunOnceResult<T> = { readonly ran: true; readonly value: T } | { readonly ran: false };

const KEEP_MS = 7 * 86_400_000;

/**
 * Runs `fn`, unless it has run for this job and slot. Waits while another process runs it.
 *
 * @param key - The name of the job, without a slash.
 * @param slot - The time slot, such as `2026-01-31` or the number of the hour, without a slash.
 * @param fn - Gets the holding: its `signal`, which is aborted when somebody else may run the job,
 *   and its fencing `token`.
 * @throws what `fn` throws; {@link ZklError} `SESSION_EXPIRED` or `LOCK_LOST` when the success
 *   could not be recorded; and the errors of every call.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { runOnce } from '@zkl/client-sdk/recipes/run-once';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await using session = await client.session();
 * const today = new Date().toISOString().slice(0, 10);
 * await runOnce(session, 'invoices', today, ({ signal }) => fetch('https://example.org/invoices', { signal }));
 * ```
 */
export async function runOnce<T>(
  session: Session,
  key: string,
  slot: string | number,
  fn: (holding: Pick<Holding, 'signal' | 'token'>) => T | Promise<T>,
  options: RunOnceOptions = {},
): Promise<RunOnceResult<T>> {
  checkCallOptions('runOnce', options, ['path', 'keepMs']);
  const { path = '/run-once', keepMs = KEEP_MS, ...acquire } = options;
  checkName('key', key);
  checkName('slot', typeof slot === 'number' && Number.isFinite(slot) ? String(slot) : slot);
  const done = `${path}/${key}/done/${slot}`;
  using limit = limitOf('runOnce', acquire);
  const { signal } = limit;
  if (await isDone(session, done, signal)) return { ran: false };
  const terms = { folder: `${path}/${key}/running-${slot}`, prefix: 'lock-' };
  const first = await untilFirst(session, terms, { signal });
  await using held = first.hold();
  if (await isDone(session, done, signal)) return { ran: false };
  const value = await fn(held);
  held.signal.throwIfAborted();
  await record(session, first, done, keepMs);
  return { ran: true, value };
}

/** Key and slot are names of znodes. @throws {@link BadArgumentsError} */
function checkName(what: 'key' | 'slot', name: unknown): void {
  const needed =
    what === 'key' ? 'Pass a string' : 'Pass a string or a number, such as date.toISOString().slice(0, 10)';
  if (typeof name !== 'string') throw badArguments(`Invalid ${what}: ${show(name)}`, needed);
  if (name.includes('/'))
    throw badArguments(
      `The ${what} ${show(name)} has a slash`,
      'It is a name, not a path; the option path sets the parent znode',
    );
}

/** Linearizable: who comes after a success knows of it. */
async function isDone(session: Session, done: string, signal: AbortSignal): Promise<boolean> {
  try {
    return (await session.exists(done, { ...PATIENTLY, signal })) !== undefined;
  } catch (error) {
    throw reasonOf(error, signal);
  }
}

/**
 * The write is in the session's name, and asks for the place in the lock's queue: it is refused
 * when the lock may be somebody else's.
 */
async function record(session: Session, { path, czxid }: OwnZnode, done: string, keepMs: number): Promise<void> {
  for (;;) {
    try {
      const recording = session.transaction().when(path, { czxid });
      recording.create(done, String(czxid), { mode: 'ttl', ttlMs: keepMs });
      const { branch } = await recording.commit(PATIENTLY);
      if (branch === 'else') throw lostError(path);
      return;
    } catch (error) {
      if (!isZklError(error, 'NO_NODE')) throw error;
      await ensureFolder(session, done.slice(0, done.lastIndexOf('/')));
    }
  }
}
