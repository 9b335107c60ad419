/** What the tests of semaphores share. */
import { Semaphore, type Client, type Permits, type Session } from '@zkl/client-sdk';
import { vi } from 'vitest';
import { stateOf } from './scene.ts';

export const TRY = { ifAvailable: true };
export const nothing = (): void => undefined;
export const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
export const acquire = (session: Session, path: string, permits: Permits, options = {}) =>
  new Semaphore(session, path, permits).acquire(options);
export const holdAll = (session: Session, path: string, permits: number) =>
  Promise.all(times(permits, () => acquire(session, path, permits)));
export const stateOfAcquire = (...args: Parameters<typeof acquire>) => stateOf(acquire(...args).then(nothing));
export const countOf = async (client: Client, path: string) => (await client.exists(path))?.numChildren ?? 0;
/** Makes `withPermit` use this session. */
export const through = (session: Session) => ({ session: () => Promise.resolve(session) });

/** Adds entries that nobody serves, like those of killed processes. */
export async function addDead(session: Session, path: string, count: number): Promise<string[]> {
  const options = { mode: 'ephemeralSequential', parents: true } as const;
  const created = await Promise.all(times(count, () => session.create(`${path}/queue/lock-`, null, options)));
  return created.map((entry) => entry.path);
}

/** Lets a test act before or after each transaction of a session. */
export function aroundCommits(session: Session, around: <T>(commit: () => Promise<T>) => Promise<T>): void {
  const start = session.transaction.bind(session);
  session.transaction = () => {
    const steps = start();
    const commit = steps.commit.bind(steps);
    return Object.assign(steps, { commit: (options: object) => around(() => commit(options)) });
  };
}

/** Acts after the first transaction of a session, which creates an entry and counts for it. */
export function afterJoin(session: Session, act: () => Promise<unknown>): void {
  let commits = 0;
  aroundCommits(session, (commit) => (++commits === 1 ? commit().finally(act) : commit()));
}

/** Lets a test act after each count of a session, and change its answers. */
export function afterCounts(session: Session, act: (answers: unknown[]) => unknown): void {
  const multiRead = session.multiRead.bind(session);
  vi.spyOn(session, 'multiRead').mockImplementation(async (...args) => {
    const result = await multiRead(...args);
    await act(result.answers as unknown as unknown[]);
    return result;
  });
}
