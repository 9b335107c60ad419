import { badArguments } from '../base/options/validate.ts';
import type { Caller } from '../engine/caller.ts';
import type { ClientStreams } from '../engine/client-streams.ts';
import type { ClientObserver } from '../engine/shared/client-observer.ts';
import type { Diagnostics } from '../engine/shared/background-diagnostics.ts';
import type { Turn } from '../engine/stream/connection/stream-lock-waiters.ts';
import type { Drain } from '../engine/work/shutdown-drain.ts';
import type { DeferredClose } from './deferred-close.ts';

/** The release of this package. A patch release must not change {@link Internals}. */
export const RELEASE = '0.15';

/**
 * The key of {@link Internals} on a client, a session or a transaction. The symbols are registered,
 * because a bundler may load one release twice.
 */
export const INTERNALS: unique symbol = Symbol.for('zkl.internals');
/** The key of {@link OnInternalsOption}'s callback. */
export const ON_INTERNALS: unique symbol = Symbol.for('zkl.reveal');
/** An option of `session`, for `AttachHello.reportsWaits`. */
export const REPORTS_WAITS: unique symbol = Symbol.for('zkl.reportsWaits');

/** All that recipes and adapters use of a client or session, apart from its public calls. */
export interface Internals {
  readonly release: string;
  readonly drain: Drain;
  readonly diagnostics: Diagnostics;
  /** Sends the calls that have no method, such as those of a lease. */
  readonly caller?: Caller | undefined;
  readonly observer?: ClientObserver | undefined;
  /** See `ResolvedOptions.namespace`. */
  readonly namespace?: string | undefined;
  /** The client's option `name`. */
  readonly name?: string;
  /** Undefined for a client. */
  readonly session?: SessionInternals | undefined;
  /** Why calls make no progress now, if they do not. */
  stalledBy(lateMs: number): unknown;
}

/** The part of {@link Internals} that only a session has. */
export interface SessionInternals {
  /** See `OperationPipeline.awaitTurn`. */
  awaitTurn(): Turn | undefined;
  /** Undefined in browsers. */
  readonly streams?: ClientStreams | undefined;
  readonly deferredClose?: Pick<DeferredClose, 'allow' | 'retain'>;
  /** An idle session lets the process exit, and its outages are not reported. */
  setIdle(isIdle: boolean): void;
  /**
   * Restarts the timeout, of which up to a quarter passes between heartbeats. Returns undefined if
   * that is not needed. A failure is left to the regular heartbeats.
   */
  refresh(): Promise<void> | undefined;
}

/** Options of `session` or `create`, with which a recipe finds the client behind a wrapper. */
export interface OnInternalsOption {
  /** Called before anything is sent. If it throws, the call rejects. */
  readonly [ON_INTERNALS]?: (internals: Internals) => void;
}

/** @param alsoStalledBy - The reason why a call that does not use `caller` makes no progress. */
export function createInternals(
  caller: Caller,
  session?: SessionInternals,
  alsoStalledBy?: Internals['stalledBy'],
): Internals {
  const { options } = caller.clusterAccess;
  const stalledBy = (lateMs: number): unknown =>
    alsoStalledBy?.(lateMs) ?? caller.stalledBy(lateMs) ?? options.diagnostics.retriedError;
  return { ...options, release: RELEASE, caller, session, stalledBy };
}

export function otherReleaseError(client: string, recipe: string): Error {
  return badArguments(
    `The client is from @zkl/client-sdk ${client}, but the recipe is from ${recipe}`,
    'Install the same version of all @zkl packages',
  );
}
