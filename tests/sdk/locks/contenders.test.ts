import { LeaderElection, Lock, ReadWriteLock, TimeoutError, withLock } from '@zkl/client-sdk';
import { startTestCluster } from '@zkl/testing';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { parseEntryName } from '@zkl/wire/internal';
import { EntriesAhead } from '../../../packages/client-sdk/src/recipes/lock-queue/entries-ahead.ts';
import { PATIENCE_MS } from '../../support/until.ts';

const cluster = await startTestCluster({ servers: 1 });
const client = cluster.client({ timeoutMs: PATIENCE_MS });
const session = await client.session({ timeoutMs: PATIENCE_MS });
afterAll(() => cluster[Symbol.asyncDispose]());

const times = <T>(length: number, call: () => Promise<T>): Promise<T[]> => Promise.all(Array.from({ length }, call));

describe('simultaneous tries', () => {
  it('create one entry, whether or not the parent exists', async () => {
    for (const cversion of [1, 3]) {
      const holders = (await times(20, () => new Lock(session, '/try/one').tryAcquire())).filter(Boolean);
      expect([holders.length, (await client.exists('/try/one'))?.cversion]).toEqual([1, cversion]);
      await holders[0]!.release();
    }
  });

  it('all succeed for a read lock', async () => {
    const lock = new ReadWriteLock(session, '/try/read');
    expect(await times(70, () => lock.tryAcquireRead())).not.toContain(undefined);
    expect(await lock.tryAcquireWrite()).toBeUndefined();
    expect((await client.exists('/try/read'))?.cversion).toBe(70);
  });
});

describe('other children of a lock', () => {
  it.each(['A-', 'lock-', ''])('do not count if they are persistent, with the prefix "%s"', async (prefix) => {
    const path = `/persistent${prefix}`;
    await client.create(path);
    await times(70, () => client.create(`${path}/${prefix}`, null, { sequential: true }));
    await using fresh = await client.session({ timeoutMs: PATIENCE_MS });
    const election = new LeaderElection(fresh, path, { data: 'me' });
    expect(await election.leader()).toBeUndefined();
    const term = await election.lead();
    expect(await election.leader()).toEqual({ data: 'me', token: term.token });
    expect(await new Lock(session, path).tryAcquire()).toBeUndefined();
    await term.release();
    expect(await new Lock(session, path).tryAcquire()).toBeDefined();
  });

  it('do not count if they end in a timestamp', async () => {
    await session.create('/stamped/job-1735000000000', null, { mode: 'ephemeral', parents: true });
    expect(await new Lock(session, '/stamped').tryAcquire()).toBeDefined();
  });

  it("never hide a waiter's predecessor", { tags: 'slow' }, async () => {
    const runs = fc.array(fc.tuple(fc.constantFrom('lock-', '', '7f__lock__', 'read-'), fc.nat(100), fc.boolean()), {
      maxLength: 3,
    });
    const property = fc.property(runs, fc.nat(100), async (groups, noted) => {
      const { path: folder } = await client.create('/queue-', null, { sequential: true });
      let predecessor: string | undefined;
      for (const [prefix, count, isEntry] of groups) {
        const options = { mode: isEntry ? 'ephemeral' : 'persistent', sequential: true } as const;
        const created = await times(count, () => session.create(`${folder}/${prefix}`, null, options));
        if (isEntry) predecessor = created.at(-1)?.path.split('/')[2] ?? predecessor;
      }
      const { path, zxid } = await session.create(`${folder}/lock-`, null, { mode: 'ephemeralSequential' });
      await client.create(`${folder}/lock-${String(noted).padStart(10, '0')}.note`);
      const own = { ...parseEntryName(path.split('/')[2]!)!, path, czxid: zxid };
      expect((await new EntriesAhead(session, folder, own, undefined).read())?.blocker?.name).toBe(predecessor);
    });
    await fc.assert(property, {
      numRuns: 20,
      examples: [
        [[['lock-', 100, true]], 70],
        [
          [
            ['lock-', 100, true],
            ['read-', 70, false],
          ],
          0,
        ],
        [
          [
            ['7f__lock__', 100, true],
            ['lock-', 70, true],
          ],
          0,
        ],
        [
          [
            ['', 100, true],
            ['7f__lock__', 70, true],
          ],
          0,
        ],
      ],
    });
  });
});

it("a wait that times out is a TimeoutError and a DOMException, unlike another library's", async () => {
  await using _ = await new Lock(session, '/busy').acquire();
  const error = await withLock(client, '/busy', () => 0, { timeoutMs: 1 }).catch((thrown: unknown) => thrown);
  expect([error instanceof TimeoutError, error instanceof DOMException]).toEqual([true, true]);
  expect(error).toMatchObject({ name: 'TimeoutError', outcome: 'rejected', path: '/busy' });
  for (const other of [new DOMException('', 'TimeoutError'), null]) expect(other instanceof TimeoutError).toBe(false);
});
