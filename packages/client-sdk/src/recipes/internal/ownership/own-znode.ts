import { PARENTS_DEPTH_MAX } from '@zkl/wire';
import type { Calls } from '../../../client/api/calls.ts';
import { isZklError, makeError } from '../../../base/api/zkl-error.ts';
import type { CallOptions, CreateOptions } from '../../../base/api/call-options.ts';
import type { Transaction } from '../../../base/api/transaction.ts';
import type { Session } from '../../../client/api/session.ts';
import { diagnosticsOf, internalsOf } from '../internals-of.ts';
import { pause } from '../retry.ts';
import { IMPLICIT_CONTAINER } from '../../../base/call-markers/implicit-container.ts';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';
import { rewordError } from '../reword-error.ts';

/** The longest possible timeout of a call. */
export const RECIPE_TIMEOUT_MS = 3_600_000;

/**
 * For a recipe's own operations, whose outcome must not stay unknown. They are retried for as long
 * as their session lasts.
 */
export const RECIPE_CALL_OPTIONS: { readonly timeoutMs: number } = {
  ...IGNORED_BY_HANDOVERS,
  timeoutMs: RECIPE_TIMEOUT_MS,
};

/**
 * Identifies a znode by path and czxid. The path alone is ambiguous, because the znode may be
 * deleted and another one created under the same name.
 */
export interface OwnZnode {
  readonly path: string;
  readonly czxid: bigint;
}

/** Creates a recipe's parent znode and its ancestors as implicit containers, if missing. */
export async function ensureParent(
  calls: Pick<Calls, 'create'>,
  path: string,
  options: CallOptions = RECIPE_CALL_OPTIONS,
): Promise<void> {
  try {
    await createContainer(calls, path, options);
  } catch (error) {
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (!isZklError(error, 'NO_NODE') || parent === '') throw explainMissing(error, [path]);
    await ensureParent(calls, parent, options);
    await ensureParent(calls, path, options);
  }
}

/**
 * The ways to create a container, each of which needs fewer rights than the one before. `ifAbsent`
 * needs the right to read, which the producer of a queue may not have. An implicit container needs
 * the right to check that the root exists, which servers of 0.13 deny to `write` at the root.
 */
const CONTAINER_OPTIONS: readonly CreateOptions[] = [
  { ...IMPLICIT_CONTAINER, ifAbsent: true },
  IMPLICIT_CONTAINER,
  { mode: 'container' },
];

async function createContainer(calls: Pick<Calls, 'create'>, path: string, options: CallOptions): Promise<void> {
  for (const each of CONTAINER_OPTIONS) {
    try {
      await calls.create(path, null, { ...options, ...each });
      return;
    } catch (error) {
      if (isZklError(error, 'NODE_EXISTS')) return;
      if (!isZklError(error, 'NO_AUTH') || each === CONTAINER_OPTIONS.at(-1)) throw error;
    }
  }
}

/** Makes a write that creates `path`. While its parent is missing, creates that and tries again. */
export async function withParent<T>(
  calls: Pick<Calls, 'create'>,
  path: string,
  write: () => Promise<T>,
  options: CallOptions = RECIPE_CALL_OPTIONS,
): Promise<T> {
  for (;;) {
    try {
      return await write();
    } catch (error) {
      const ancestors = isZklError(error, 'NO_NODE') ? ancestorsOf(path) : [];
      const parentPath = ancestors.at(-1);
      if (parentPath === undefined) throw error;
      // `ensureParent` needs two round trips for each missing level. It reports what fails here.
      if (ancestors.length >= PARENTS_DEPTH_MAX)
        await Promise.allSettled(ancestors.map((ancestor) => createContainer(calls, ancestor, options)));
      await ensureParent(calls, parentPath, options);
    }
  }
}

/**
 * Rewords a `NO_AUTH` error about an ancestor znode that the recipe, not the application, tried to
 * create.
 */
export function explainMissing(error: unknown, missing: readonly string[]): unknown {
  if (!isZklError(error, 'NO_AUTH') || !missing.includes(error.path ?? '')) return error;
  const { code, path, outcome } = error;
  const message = `The recipe needs ${path}, which is missing, and the caller has no grant to create it`;
  return makeError({ code, path, outcome, message, hint: 'Have an admin create it', variant: 'grant', cause: error });
}

/** The ancestors of a path, outermost first, without the root. */
export function ancestorsOf(path: string): string[] {
  const ancestors: string[] = [];
  for (let end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) ancestors.push(path.slice(0, end));
  return ancestors;
}

/**
 * Deletes a znode, but never a newer znode with the same path.
 *
 * @returns Whether the znode existed.
 */
export async function removeOwn(calls: Pick<Calls, 'transaction'>, own: OwnZnode): Promise<boolean> {
  const { branch } = await deletionOf(calls, own).commit();
  return branch === 'then';
}

function deletionOf(calls: Pick<Calls, 'transaction'>, { path, czxid }: OwnZnode): Transaction {
  return calls.transaction().when(path, { czxid }).delete(path).otherwise();
}

/**
 * The sessions in which `releaseZnode` has failed, so that a znode may still block other clients.
 */
export const sessionsWithFailedRelease: WeakSet<Session> = new WeakSet();

/**
 * Like `removeOwn`, but also succeeds if the session has ended or the client is closed. If the
 * cluster refuses the delete, for example because of a mistake in the policy, this throws and keeps
 * retrying in the background while the session lasts: a leftover queue entry would block all other
 * contenders.
 */
export async function releaseZnode(session: Session, own: OwnZnode, isRetry = false): Promise<void> {
  try {
    await deletionOf(session, own).commit(RECIPE_CALL_OPTIONS);
  } catch (failure) {
    const error = rewordError('release', failure);
    if (isZklError(error, 'SESSION_EXPIRED') || isZklError(error, 'CLIENT_CLOSED')) return;
    sessionsWithFailedRelease.add(session);
    const { path } = own;
    if (!isRetry && !session.signal.aborted)
      diagnosticsOf(session).report(
        { event: 'recipe_failed', path, err: error },
        `The client cannot release ${path}, and keeps trying`,
      );
    pause(session.signal)
      .then(() => (session.signal.aborted ? undefined : releaseZnode(session, own, true)))
      .catch(() => undefined);
    throw error;
  }
}

/** Like `releaseZnode` for each znode, but in one write unless that fails or one is gone. */
export async function releaseZnodes(session: Session, znodes: readonly OwnZnode[]): Promise<void> {
  if (znodes.length > 1) {
    const steps = session.transaction();
    for (const { path, czxid } of znodes) steps.when(path, { czxid });
    for (const { path } of znodes) steps.delete(path);
    const result = await steps
      .otherwise()
      .commit(RECIPE_CALL_OPTIONS)
      .catch(() => undefined);
    if (result?.branch === 'then') return;
  }
  await Promise.all(znodes.map((own) => releaseZnode(session, own)));
}

/**
 * Sends a write that nobody awaits now, not at the end of the event loop's iteration. A serverless
 * function may be frozen as soon as it has its error, and its queue entry would then block others.
 */
export function sendNow(session: Session, write: Promise<unknown>): void {
  write.catch(() => undefined);
  internalsOf(session).caller?.pipeline.flush();
}
