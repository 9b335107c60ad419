export { ExecutionError, ResourceLockedError, type ExecutionResult, type ExecutionStats } from './errors.js';
export { Lock, type LockOwner } from './lock.js';
export type { RedlockAbortSignal } from './auto-extended-lock.js';
export { Redlock } from './redlock.js';
export type { Settings } from './settings.js';
