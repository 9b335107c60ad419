/** One way to lock, with its servers running. */
export interface Contestant {
  readonly name: string;
  /** Runs `work` under the lock with this number, using the client's own call if it has one. */
  readonly withLock: (lock: number, work: () => void, caller: number) => Promise<unknown>;
  /** Whether the client can wait for a lock that is held. */
  readonly canWait: boolean;
  /**
   * So many wait in the queue of one lock, and then it goes from one to the next. Resolves with how
   * long that took, in milliseconds.
   */
  readonly drain?: ((waiters: number) => Promise<number>) | undefined;
  /** A plain write to the key with this number. A free lock cannot be faster than two of them. */
  readonly write?: ((key: number) => Promise<unknown>) | undefined;
  /** The writes that take and release a free lock, without the client's other work for it. */
  readonly transactions?: ((lock: number) => Promise<unknown>) | undefined;
  /** Connects `INSTANCES` clients to one semaphore of `PERMITS` permits. */
  readonly openSemaphore?: (() => Promise<AcquirePermit>) | undefined;
}

/** Waits for a permit through the client with this number. */
export type AcquirePermit = (instance: number) => Promise<{ release(): Promise<unknown> }>;

/** Callers of free locks, at most. */
export const CALLERS_MAX = 64;
/** Callers that want one lock. */
export const CONTENDERS = 16;
/** Clients that share a semaphore. */
export const INSTANCES = 3;
export const PERMITS = 5;
