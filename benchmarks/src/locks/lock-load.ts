import { CALLERS_MAX, CONTENDERS, type Contestant } from './contestant.ts';

/** Callers that each take one lock after another. */
export interface LockLoad {
  readonly title: string;
  readonly callers: number;
  /** If set, each call picks one of this many locks at random. Otherwise, a caller has its own. */
  readonly sharedLocks?: number;
}

/** The result of one turn. */
export interface LockFigures {
  readonly perSecond: number;
  /** From a call to the start of its function. */
  readonly longestWaitMs: number;
}

/** The columns of the table. */
export const LOCK_LOADS: Readonly<Record<'one' | 'many' | 'colliding' | 'contended', LockLoad>> = {
  one: { title: '1 caller', callers: 1 },
  many: { title: `${CALLERS_MAX} callers, a lock each`, callers: CALLERS_MAX },
  colliding: { title: `${CALLERS_MAX} callers, 200 random names`, callers: CALLERS_MAX, sharedLocks: 200 },
  contended: { title: `${CONTENDERS} callers, one lock`, callers: CONTENDERS, sharedLocks: 1 },
};

/** Starts calls for `forMs`, and waits until all have ended. */
export async function runLockLoad(
  { withLock }: Pick<Contestant, 'withLock'>,
  { callers, sharedLocks }: LockLoad,
  forMs: number,
): Promise<LockFigures> {
  const beginMs = performance.now();
  let count = 0;
  let longestWaitMs = 0;
  const repeat = async (caller: number): Promise<number> => {
    while (performance.now() < beginMs + forMs) {
      const lock = sharedLocks === undefined ? caller : Math.floor(Math.random() * sharedLocks);
      const calledAtMs = performance.now();
      const work = (): void => {
        longestWaitMs = Math.max(longestWaitMs, performance.now() - calledAtMs);
      };
      await withLock(lock, work, caller);
      count += 1;
    }
    return (count / (performance.now() - beginMs)) * 1_000;
  };
  const rates = await Promise.all(Array.from({ length: callers }, (_, caller) => repeat(caller)));
  // Each rate counts all calls until one caller stopped. The first would omit a batch that was
  // nearly done, and the last would include the time that a polling client sleeps after the turn.
  return { perSecond: Math.max(...rates), longestWaitMs };
}
