import type { Calls } from '../api/calls.js';
import { isZklError, makeError } from '../api/zkl-error.js';
import type { CallOptions } from '../api/call-options.js';
import type { Session } from '../api/session.js';
import type { Watch } from '../api/watch.js';
import { pause } from './lasting.js';

/** Operations that must not be left half known are given all the time that their session has. */
export const PATIENTLY = { timeoutMs: 3_600_000 } as const;

/**
 * A znode by its path and by the zxid that created it: somebody may remove it, and then another one
 * may get its name.
 */
export interface OwnZnode {
  readonly path: string;
  readonly czxid: bigint;
}

/**
 * Makes the folder of a recipe, with all above it, unless it is there; containers, so that they go
 * when nobody uses them.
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

/** Says why a refusal names a folder that the program never did. */
export function explainMissing(error: unknown, missing: readonly string[]): unknown {
  if (!isZklError(error, 'NO_AUTH') || !missing.includes(error.path ?? '')) return error;
  const { code, path, outcome } = error;
  const message = `The recipe needs ${path}, which is missing, and the caller has no grant to create it`;
  return makeError({ code, path, outcome, message, hint: 'Have an admin create it', cause: error });
}

/** The folders above a path, the highest first. */
export function foldersAbove(path: string): string[] {
  const folders: string[] = [];
  for (let end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) folders.push(path.slice(0, end));
  return folders;
}

/**
 * Deletes a znode, and never another one that has its name by now.
 *
 * @returns Whether it was there.
 */
export async function removeOwn(
  calls: Pick<Calls, 'transaction'>,
  { path, czxid }: OwnZnode,
  options: CallOptions = {},
): Promise<boolean> {
  const { branch } = await calls.transaction().when(path, { czxid }).delete(path).commit(options);
  return branch === 'then';
}

/**
 * The same where it is as well that it is gone, with its session or otherwise. When that is
 * refused, as by a mistake in the policy, the caller hears of it. It is then tried again for as
 * long as the session lasts: a place that stayed would keep all others waiting.
 */
export async function giveBack(session: Session, own: OwnZnode): Promise<void> {
  try {
    await removeOwn(session, own, PATIENTLY);
  } catch (error) {
    if (isZklError(error, 'SESSION_EXPIRED') || isZklError(error, 'CLIENT_CLOSED')) return;
    pause(session.signal)
      .then(() => (session.signal.aborted ? undefined : giveBack(session, own)))
      .catch(() => undefined);
    throw error;
  }
}

/** Is told that a znode was removed, or why it can no longer be watched. */
export type OnLoss = (failure?: Error) => void;

/**
 * Hears when somebody removes a znode, or when it cannot be watched any more: a holder that would
 * not hear of it holds nothing. It is known from within the arrival of the event: before anybody
 * goes on who waited for another event of the same message.
 */
export class Removal {
  readonly #watch: Watch;
  #isIgnored = false;
  #isKnown = false;
  #failure: Error | undefined;
  #callback: OnLoss | undefined;

  /** @param from - A state in which it was there. */
  constructor(calls: Pick<Calls, 'watch'>, { path, czxid }: OwnZnode, from: bigint) {
    const onEnd = (): void => this.#onEnd(undefined);
    this.#watch = calls.watch(path, { types: ['deleted'], from });
    this.#watch
      .forEach((event) => {
        // A snapshot may show another one of its name.
        if (event.type !== 'reset' || event.nodes.every(({ stat }) => stat.czxid !== czxid)) onEnd();
      })
      .then(onEnd, (error: Error) => this.#onEnd(error));
  }

  get isKnown(): boolean {
    return this.#isKnown;
  }

  /** Why it cannot be watched, if that is what is known. Then the znode may still be there. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Calls back when it is known. Returns how to listen no more, to anything. */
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
