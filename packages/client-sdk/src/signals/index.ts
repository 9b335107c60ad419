/** Helpers that combine and observe abort signals, and avoid the defects of `AbortSignal.any`. */
export { joinSignals, JoinedSignal } from '../base/signals/join-signals.js';
export { onAbort } from '../base/signals/on-abort.js';
