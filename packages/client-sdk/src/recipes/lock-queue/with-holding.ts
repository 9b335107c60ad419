/** What `withLock` and `withPermit` share. */
import { makeError, type ZklError } from '../../base/api/zkl-error.ts';
import { checkArguments, checkCallOptions, checkClient } from '../../base/options/call-arguments.ts';
import { requirePath } from '../../base/options/path.ts';
import { badArguments, flag, describeValue } from '../../base/options/validate.ts';
import type { Client } from '../../client/api/client.ts';
import type { Session } from '../../client/api/session.ts';
import { enclosingTasks, inTask } from '../../engine/work/async-task-context.ts';
import { Work, type Outcome } from '../../engine/work/run-user-function.ts';
import { trackNestedWait } from './nested-waits.ts';
import { lostError } from './contender.ts';
import { isLockCancellation } from './entry-cancellation.ts';
import { Preemption } from './preemption.ts';
import { deferCleanup } from '../internal/defer-cleanup.ts';
import type { AcquireOptions, Holding, SessionHolding } from '../internal/ownership/holding.ts';
import { diagnosticsOf, drainOf } from '../internal/internals-of.ts';
import { refreshFor, SessionUse, type SharedSessionOptions } from '../internal/sessions/shared-session.ts';
import { waitLimitOf } from '../internal/until-aborted.ts';

const OPTIONS = ['endsWithConnection', 'ifAvailable', 'sessionTimeoutMs', 'data'];
const LOCK_OPTIONS = [...OPTIONS, 'preempt'];
const PERMIT_OPTIONS = [...OPTIONS, 'weight'];

/** What one call asks for. */
interface Request {
  readonly path: string;
  readonly data: string | undefined;
  readonly ifAvailable: boolean;
  readonly preemption: Preemption | undefined;
}

/** What differs between a lock and a permit. */
export interface Holdable {
  readonly call: string;
  readonly signature: string;
  /** Precedes the path in messages. */
  readonly noun: string;
  /** Leads from the path to the parent znode of the holders. */
  readonly suffix: string;
  /** How many can hold it at a time. */
  readonly permits: number;
  /** How many of those the call takes. Undefined if it has no such option. */
  readonly weight?: number;
  take(session: Session, request: Request, signal: AbortSignal): Promise<SessionHolding | undefined>;
}

/** Acquires in the client's shared session, calls a function, and releases. */
export async function withHolding<T>(
  kind: Holdable,
  client: Pick<Client, 'session'>,
  path: string,
  fn: (held: Pick<Holding, 'signal' | 'token'>) => T | Promise<T>,
  options: AcquireOptions &
    SharedSessionOptions &
    Partial<Pick<Request, 'data' | 'ifAvailable'>> & { preempt?: unknown },
  surplus: unknown,
): Promise<T | undefined> {
  checkClient(kind.call, client, 'session');
  checkArguments(kind.signature, options, surplus);
  requirePath(path);
  checkCallOptions(kind.call, options, kind.weight === undefined ? LOCK_OPTIONS : PERMIT_OPTIONS);
  if (typeof fn !== 'function')
    throw badArguments(`Invalid callback: ${describeValue(fn)}`, `Call ${kind.signature}`, path);
  const ifAvailable = flag('ifAvailable', options.ifAvailable, false);
  const preemption = flag('preempt', options.preempt, false) ? new Preemption() : undefined;
  if (ifAvailable && preemption) throw badArguments('preempt and ifAvailable exclude each other', 'Omit one', path);
  const { data } = options;
  if (data !== undefined && typeof data !== 'string')
    throw badArguments(`Invalid data: ${describeValue(data)}`, 'Pass a string', path);
  const parentPath = path + kind.suffix;
  const { weight = 1 } = kind;
  const needed = enclosingTasks().reduce((sum, task) => sum + (task.blocks?.(client, parentPath) ?? 0), weight);
  const waitsForItself = needed > kind.permits;
  if (waitsForItself) {
    // A read of the queue would race with the release.
    if (ifAvailable) return undefined;
    if (options.timeoutMs === undefined) throw nestedError(kind, path);
  }
  const requestMs = diagnosticsOf(client).timeoutMs;
  const { signal, timeoutMs = ifAvailable ? requestMs : undefined } = options;
  const use = new SessionUse(client, options);
  try {
    // With its timeout, a call that waits for itself has said that nobody awaits it.
    const wait = waitsForItself ? undefined : trackNestedWait(client, path);
    const held = await acquire(kind, wait, use, { path, data, ifAvailable, preemption }, { signal, timeoutMs });
    if (held === undefined) return undefined;
    const blocks = (via: object, at: string): number =>
      via === client && at === parentPath && held.ended === undefined ? weight : 0;
    const name = `The function of ${kind.call} for ${path}`;
    const holder = { session: use.session!, token: held.token };
    const work = new Work(drainOf(use.session!), { name, path: parentPath, blocks, holder }, held);
    let outcome: Outcome<T>;
    try {
      // With `work.run`, every held lock would keep two more async functions suspended.
      const finish = work.start();
      outcome = await inTask(work.task, () => work.call(() => fn(work.argument({ token: held.token }))));
      try {
        // After the task, a closing client closes the session, which would look like a lost lock.
        if (outcome.kind !== 'succeeded') throw errorOf(outcome, kind, path, held, work);
      } finally {
        finish();
      }
    } catch (error) {
      return await releaseAndThrow(held, work, error);
    }
    await held.releaseAfter(work);
    return outcome.value;
  } finally {
    use.leave();
  }
}

async function acquire(
  kind: Holdable,
  nestedWait: Disposable | undefined,
  use: SessionUse,
  request: Request,
  options: AcquireOptions,
): Promise<SessionHolding | undefined> {
  using _ = nestedWait;
  using limit = waitLimitOf(kind.call, request.path, options, use);
  const { signal } = limit;
  return await use.retry(signal, async (session) => {
    const held = await kind.take(session, request, signal);
    const refreshing = held && refreshFor(held, session, signal);
    if (refreshing !== undefined) await refreshing;
    return held;
  });
}

/**
 * If the release fails too, `await using` throws both errors. Only a failure uses that statement,
 * because its compiled form would add hundreds of bytes to every held lock.
 */
async function releaseAndThrow(held: SessionHolding, work: Work, error: unknown): Promise<never> {
  await using _ = deferCleanup(() => held.releaseAfter(work));
  throw error;
}

function nestedError({ call, suffix }: Holdable, path: string): Error {
  const where = suffix === '' ? 'a function that holds this lock' : 'functions that hold the permits it needs';
  const cure = suffix === '' ? 'Call the inner function directly' : 'Take all permits in one call with { weight }';
  return badArguments(
    `${call} was called for ${path} inside ${where}, and would wait for itself`,
    `${cure}, or pass timeoutMs if the outer function does not await this call`,
    path,
  );
}

type Unsuccessful = Exclude<Outcome<unknown>, { kind: 'succeeded' }>;

function errorOf(outcome: Unsuccessful, { noun }: Holdable, path: string, held: SessionHolding, work: Work): unknown {
  const cause = outcome.kind === 'interrupted' ? outcome.reason : outcome.error;
  if (held.ended !== undefined) return lostError(path, cause, noun);
  if (outcome.kind === 'failed') return cause;
  if (isLockCancellation(outcome.reason)) return outcome.reason;
  return interruptedError(noun, path, cause, work.isNestedInShutdown(outcome.reason));
}

/**
 * Programs retry after `LOCK_LOST`. A closing client refuses that retry, except inside another
 * function, where it would repeat the work again and again. There the code is `CLIENT_CLOSED`.
 */
function interruptedError(noun: string, path: string, cause: unknown, isFinal: boolean): ZklError {
  return makeError({
    code: isFinal ? 'CLIENT_CLOSED' : 'LOCK_LOST',
    message: `The function of the ${noun} ${path} was asked to stop, so its work may be incomplete`,
    outcome: 'rejected',
    path,
    hint: `The ${noun} was released: check how much of the work was done`,
    cause,
  });
}
