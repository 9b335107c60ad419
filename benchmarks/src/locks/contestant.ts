import type { Cleanup } from './cleanup.js';
import type { Say } from '../compare/peers/packages.js';

/** Takes something for a caller, and gives it back. */
export type Turn = (caller: number) => Promise<unknown>;

/** One way to lock, with its servers running. */
export interface Contestant {
  readonly name: string;
  /** Each caller has a lock of its own. */
  readonly free: Turn;
  /** All callers want the same lock. Undefined where the client cannot wait for one. */
  readonly contended?: Turn | undefined;
  /**
   * So many wait in the queue of one lock, and then it goes from one to the next. Resolves with how
   * long that took, in milliseconds.
   */
  readonly drain?: ((waiters: number) => Promise<number>) | undefined;
  /** For zkl: a create and a delete, which a lock cannot be faster than. */
  readonly twoWrites?: Turn | undefined;
}

/** What contestants are made with. */
export interface Surroundings {
  /** Everything that is started ends with it, the last first. */
  readonly cleanup: Cleanup;
  /** For data, on the disk that is measured. */
  readonly folder: string;
  readonly say: Say;
  readonly mayInstall: boolean;
}

/** Callers of free locks, at most. */
export const CALLERS_MAX = 64;
/** Callers that want one lock. */
export const CONTENDERS = 16;
