/** Helpers that combine and observe abort signals, and avoid the defects of `AbortSignal.any`. */
export { joinSignals, JoinedSignal } from './join-signals.js';
export { onAbort } from './on-abort.js';
