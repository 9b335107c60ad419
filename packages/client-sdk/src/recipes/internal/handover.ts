/** The two waits of `engine/handover.ts`, for the client, session or wrapper that a recipe has. */
import { ifPermitted } from '../../base/runtime/try-node-api.ts';
import { dispose } from '../../base/signals/join-signals.ts';
import type { HandoverOptions } from '../../engine/handover.ts';
import { internalsOf } from './internals-of.ts';

/** Calls `write`, which hands work on, once the client's earlier writes are confirmed. */
export function handOver<T>(
  via: object,
  path: string | undefined,
  write: () => Promise<T>,
  options?: HandoverOptions,
): Promise<T> {
  const { caller } = internalsOf(via);
  if (caller === undefined) return write();
  const delayed = caller.handover.delay(path, write, options);
  const { delayedWrites, origins } = caller.clusterAccess.activity;
  if (delayed === undefined) {
    const written = write();
    // The write waits in its stream, where `close` would drop it. A session's close follows it.
    const isExposed = !caller.hasSession && caller.pipeline.exclusions.areNeeded;
    return isExposed ? written.finally(delayedWrites.begin()) : written;
  }
  // If a function's release counted, the functions inside another one would wait for each other.
  const finishOwn = options?.origin === undefined ? origins?.beginOwn() : undefined;
  return delayed.finally(delayedWrites.begin()).finally(finishOwn);
}

/** Makes later handovers wait for a call that may take several steps, until this is disposed of. */
export function recipeWrite(via: object): Disposable {
  // A recipe that only makes calls also works with a client of another release.
  const caller = ifPermitted(() => internalsOf(via))?.caller;
  const activity = caller?.clusterAccess.activity;
  const finishes = [activity?.recipeWrites.begin(), activity?.origins?.beginOwn()];
  return { [dispose]: () => finishes.forEach((finish) => finish?.()) };
}

/** Makes a call after the handovers of `path` that are still waiting, as the program ordered it. */
export function afterHandovers<T>(via: object, path: string, call: () => Promise<T>): Promise<T> {
  return internalsOf(via).caller?.handover.lastWaitFor(path)?.then(call) ?? call();
}

/**
 * Waits until the client's watches show what was written before the work at `path` was handed on.
 * Undefined if they already do.
 *
 * @throws the reason of the signal, or of the session's, if that is aborted meanwhile.
 */
export function takeOver(via: object, path: string, options: HandoverOptions = {}): Promise<void> | undefined {
  const waiting = internalsOf(via).caller?.handover.untilWatchesCatchUp(path, options);
  return waiting?.then(() => {
    options.signal?.throwIfAborted();
    (via as { readonly signal?: AbortSignal }).signal?.throwIfAborted();
  });
}
