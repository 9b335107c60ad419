export { ExecutionError, ResourceLockedError, type ExecutionResult, type ExecutionStats } from './errors.ts';
export { Lock, type LockOwner } from './lock.ts';
export type { RedlockAbortSignal } from './auto-extended-lock.ts';
export { Redlock } from './redlock.ts';
export type { Settings } from './settings.ts';
