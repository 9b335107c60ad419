/**
 * Helpers that combine and observe abort signals, and avoid the defects of `AbortSignal.any`. As an
 * entry that does not load the client, it also puts the error class into a small chunk, which is
 * all that a browser bundle of `isZklError` needs.
 *
 * Any of zkl's packages may import it. Adapters do, so a patch release keeps each name here.
 */
export { joinSignals } from './base/signals/join-signals.ts';
export { onAbort } from './base/signals/on-abort.ts';
