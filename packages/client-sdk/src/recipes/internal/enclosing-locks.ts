/**
 * Tracks which `withLock` functions enclose the running code, so that a nested call for the same
 * lock can fail instead of waiting for its own caller. Browsers have no async context, so nothing
 * is tracked there.
 */
import { ifPermitted } from '../../base/if-permitted.js';
import type { Holding } from './holding.js';

interface EnclosingLock {
  readonly client: object;
  readonly path: string;
  readonly held: Pick<Holding, 'signal'>;
}

// Recipes also run in browsers, whose bundlers reject an import of a Node.js module.
const hooks = ifPermitted(() => globalThis.process?.getBuiltinModule?.('node:async_hooks'));
const storage = hooks && new hooks.AsyncLocalStorage<readonly EnclosingLock[]>();
let running = 0;

/** A timer can outlive the function that started it, so released and lost locks are left out. */
function enclosingLocks(): readonly EnclosingLock[] {
  return storage?.getStore()?.filter(({ held }) => !held.signal.aborted) ?? [];
}

/** Whether the caller runs inside a function that holds this lock through this client. */
export function isInsideLock(client: object, path: string): boolean {
  return enclosingLocks().some((lock) => lock.client === client && lock.path === path);
}

/** Calls `fn` in an async context that is marked as holding the lock. */
export async function insideLock<T>(lock: EnclosingLock, fn: () => Promise<T>): Promise<T> {
  if (storage === undefined) return fn();
  running += 1;
  try {
    return await storage.run([...enclosingLocks(), lock], fn);
  } finally {
    running -= 1;
    // Before Node.js 24, an enabled storage slows down every promise of the process.
    if (running === 0) storage.disable();
  }
}
