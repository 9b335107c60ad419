import type { Calls } from '../../client/api/calls.js';
import { isZklError, makeError } from '../../base/api/zkl-error.js';
import type { CallOptions } from '../../base/api/call-options.js';
import type { Session } from '../../client/api/session.js';
import type { Watch } from '../../base/api/watch.js';
import { diagnosticsOf, pause } from './lasting.js';

/**
 * The longest possible deadline, for operations whose outcome must not stay unknown. They are
 * retried for as long as their session lasts.
 */
export const PATIENTLY = { timeoutMs: 3_600_000 } as const;

/**
 * Identifies a znode by path and czxid. The path alone is ambiguous, because the znode may be
 * deleted and another one created under the same name.
 */
export interface OwnZnode {
  readonly path: string;
  readonly czxid: bigint;
}

/**
 * Creates a recipe's parent znode and its ancestors if they are missing. They are container znodes,
 * so the cluster deletes them when they are no longer used.
 */
export async function ensureFolder(
  calls: Pick<Calls, 'create'>,
  path: string,
  options: CallOptions = PATIENTLY,
): Promise<void> {
  try {
    await calls.create(path, null, { ...options, mode: 'container', ifAbsent: true });
  } catch (error) {
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (!isZklError(error, 'NO_NODE') || parent === '') throw explainMissing(error, [path]);
    await ensureFolder(calls, parent, options);
    await ensureFolder(calls, path, options);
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
  return makeError({ code, path, outcome, message, hint: 'Have an admin create it', cause: error });
}

/** The ancestors of a path, outermost first, without the root. */
export function foldersAbove(path: string): string[] {
  const folders: string[] = [];
  for (let end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) folders.push(path.slice(0, end));
  return folders;
}

/**
 * Deletes a znode, but never a newer znode with the same path.
 *
 * @returns Whether the znode existed.
 */
export async function removeOwn(
  calls: Pick<Calls, 'transaction'>,
  { path, czxid }: OwnZnode,
  options: CallOptions = {},
): Promise<boolean> {
  const { branch } = await calls.transaction().when(path, { czxid }).delete(path).commit(options);
  return branch === 'then';
}

/** The sessions in which `giveBack` has failed, so that a znode may still block other clients. */
export const sessionsWithFailedRelease: WeakSet<Session> = new WeakSet();

/**
 * Like `removeOwn`, but also succeeds if the session has ended or the client is closed. If the
 * cluster refuses the delete, for example because of a mistake in the policy, this throws and keeps
 * retrying in the background while the session lasts: a leftover queue entry would block all other
 * contenders.
 */
export async function giveBack(session: Session, own: OwnZnode, isRetry = false): Promise<void> {
  try {
    await removeOwn(session, own, PATIENTLY);
  } catch (error) {
    if (isZklError(error, 'SESSION_EXPIRED') || isZklError(error, 'CLIENT_CLOSED')) return;
    sessionsWithFailedRelease.add(session);
    const { path } = own;
    if (!isRetry && !session.signal.aborted)
      diagnosticsOf(session).report(
        { event: 'recipe_failed', path, err: error },
        `The client cannot release ${path}, and keeps trying`,
      );
    pause(session.signal)
      .then(() => (session.signal.aborted ? undefined : giveBack(session, own, true)))
      .catch(() => undefined);
    throw error;
  }
}

/** Called when a znode was deleted, or with an error when it can no longer be watched. */
export type OnLoss = (failure?: Error) => void;

/**
 * Watches a holder's znode for deletion. A failed watch also counts as a loss, because a holder
 * that cannot detect the deletion cannot trust its lock. The state is updated synchronously when
 * the event arrives, before any code resumes that awaits another event of the same message.
 */
export class Removal {
  readonly #watch: Watch;
  #isIgnored = false;
  #isKnown = false;
  #failure: Error | undefined;
  #callback: OnLoss | undefined;

  /** @param from - The zxid of a state in which the znode existed. */
  constructor(calls: Pick<Calls, 'watch'>, { path, czxid }: OwnZnode, from: bigint) {
    const onEnd = (): void => this.#onEnd(undefined);
    this.#watch = calls.watch(path, { types: ['deleted'], from });
    this.#watch
      .forEach((event) => {
        // A reset may show a newer znode with the same path. Ours is gone in that case too.
        if (event.type !== 'reset' || event.nodes.every(({ stat }) => stat.czxid !== czxid)) onEnd();
      })
      .then(onEnd, (error: Error) => this.#onEnd(error));
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** The error, if the watch failed. The znode may still exist in that case. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /**
   * Calls `callback` on the loss, or immediately if it has already happened. Returns a function
   * that stops the watch.
   */
  tell(callback: OnLoss): () => void {
    this.#callback = callback;
    if (this.#isKnown) callback(this.#failure);
    return () => this.ignore();
  }

  ignore(): void {
    this.#callback = undefined;
    this.#isIgnored = true;
    this.#watch.close();
  }

  #onEnd(failure: Error | undefined): void {
    if (this.#isIgnored) return;
    this.#isKnown = true;
    this.#failure = failure;
    const callback = this.#callback;
    this.ignore();
    callback?.(failure);
  }
}
