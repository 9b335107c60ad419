/**
 * Finds the {@link Internals} behind the first argument of a recipe. That need not be the client
 * itself: the declared types allow an object with just a few of its methods.
 */
import { ifPermitted } from '../../base/runtime/try-node-api.ts';
import { joinSignals } from '../../base/signals/join-signals.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import type { Client } from '../../client/api/client.ts';
import type { Session, SessionOptions } from '../../client/api/session.ts';
import {
  INTERNALS,
  otherReleaseError,
  RELEASE,
  ON_INTERNALS,
  type Internals,
  type OnInternalsOption,
  type SessionInternals,
} from '../../client/internals.ts';
import { Diagnostics } from '../../engine/shared/background-diagnostics.ts';
import { TIMEOUT_MS_DEFAULT } from '../../engine/shared/resolve-options.ts';
import { Drain } from '../../engine/work/shutdown-drain.ts';

type Carrier = object & { readonly [INTERNALS]?: Internals; transaction?(): Carrier };

/** What is known about an object that is neither a client nor a session. */
interface Wrapper {
  internals: Internals;
  /** Is called when its client is found. Undefined from then on. */
  waiting: Set<() => void> | undefined;
}

const wrappers = new WeakMap<object, Wrapper>();

/**
 * The internals of a client, a session, or a wrapper of one. A wrapper with only `session` shows
 * its client with the first call, so read this again after `openSessionOf`.
 *
 * @throws {@link BadArgumentsError} if the client is from another release.
 */
export function internalsOf(via: object): Internals {
  return ownInternals(via) ?? wrapperOf(via).internals;
}

/**
 * Throws as {@link internalsOf} does, but remembers nothing: at an application's start, a wrapper
 * may not have its client yet.
 */
export function checkRelease(via: object): void {
  const internals = ifPermitted(() => (via as Carrier)[INTERNALS] ?? (via as Carrier).transaction?.()[INTERNALS]);
  if (internals !== undefined) checked(internals);
}

export function diagnosticsOf(via: object): Diagnostics {
  return internalsOf(via).diagnostics;
}

export function drainOf(via: object): Drain {
  return internalsOf(via).drain;
}

export function deferredCloseOf(session: Session): SessionInternals['deferredClose'] {
  return internalsOf(session).session?.deferredClose;
}

/** Calls `session`, and learns from that call which client is behind a wrapper. */
export async function openSessionOf(client: Pick<Client, 'session'>, options: SessionOptions): Promise<Session> {
  const wrapper = ownInternals(client) ? undefined : wrapperOf(client);
  if (wrapper?.waiting === undefined) return client.session(options);
  const learn = (internals: Internals): void => {
    const { waiting } = wrapper;
    if (waiting === undefined) return;
    Object.assign(wrapper, { internals: checked(internals), waiting: undefined });
    for (const callback of waiting) callback();
  };
  const revealing: SessionOptions & OnInternalsOption = { ...options, [ON_INTERNALS]: learn };
  const session = await client.session(revealing);
  try {
    // The wrapper may not have passed the options on.
    learn({ ...internalsOf(session), session: undefined });
  } catch (error) {
    await session.close();
    throw error;
  }
  return session;
}

/** A signal that is aborted with `own`, or when the client starts to close. */
export function untilClosing(client: object, own: AbortSignal): AbortSignal {
  const either = new AbortController();
  const follow = (): void => {
    const { signal } = joinSignals([own, drainOf(client).closing]);
    onAbort(signal, () => either.abort(signal.reason));
  };
  follow();
  const waiting = wrappers.get(client)?.waiting?.add(follow);
  onAbort(either.signal, () => waiting?.delete(follow));
  return either.signal;
}

function ownInternals(via: object): Internals | undefined {
  const internals = (via as Carrier)[INTERNALS];
  return internals && checked(internals);
}

function checked(internals: Internals): Internals {
  if (internals.release !== RELEASE) throw otherReleaseError(internals.release, RELEASE);
  return internals;
}

function wrapperOf(via: object): Wrapper {
  let wrapper = wrappers.get(via);
  if (wrapper === undefined) {
    // Creating a transaction sends nothing.
    const found = ifPermitted(() => (via as Carrier).transaction?.()[INTERNALS]);
    wrapper = found
      ? { internals: checked(found), waiting: undefined }
      : { internals: withoutClient(), waiting: new Set() };
    wrappers.set(via, wrapper);
  }
  return wrapper;
}

/** For a wrapper that has made no call yet, and for an application's mock. Neither has work. */
function withoutClient(): Internals {
  const diagnostics = new Diagnostics(console, TIMEOUT_MS_DEFAULT, undefined);
  return { release: RELEASE, diagnostics, drain: new Drain(diagnostics), stalledBy: () => undefined };
}
