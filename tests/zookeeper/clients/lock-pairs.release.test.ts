// Checks the reference's table of which locks exclude each other, with the real libraries.
import { acquireLease, withLock, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { expect, test } from 'vitest';
import { entryPrefixOf } from '../../../packages/server/src/coordination/lock-service/repeated-acquire.ts';
import { readPage } from '../../cli/manual/follow-page.ts';
import { startZkl } from '../../cli/run-zkl.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { startZklCluster } from '../harness.ts';
import { CURATOR_CLASS_PATH, hasCurator, JAVA_FLAGS } from '../real-zookeeper.ts';
import { hasKazoo, PYTHON, sourceOf, startProgram, type Program } from './programs.ts';

/** Resolves with whether the lock was acquired, and keeps it until the test ends. */
type TryLock = (path: string) => Promise<boolean>;
/** A row of the table, and one way to take that kind of lock. */
type Way = readonly [kind: string, tryLock: TryLock];

async function ownWays(cleanup: Cleanup, client: Client, server: string): Promise<Way[]> {
  const session = await client.session();
  const ended = new Promise<void>((resolve) => cleanup.add(() => resolve()));
  const scoped: TryLock = (path) =>
    new Promise((resolve, reject) => {
      const hold = (): Promise<void> => {
        resolve(true);
        return ended;
      };
      withLock(client, path, hold, { ifAvailable: true }).then(() => resolve(false), reject);
    });
  const command: TryLock = async (path) => {
    const run = startZkl(['lock', path, '--wait', '0', '-E', '75', '--json', '--endpoints', server]);
    cleanup.use(run);
    return run
      .line(({ event }) => event === 'acquired')
      .then(
        () => true,
        async () => {
          expect(await run.ended).toBe(75);
          return false;
        },
      );
  };
  return [
    ['zkl lock', scoped],
    ['zkl lock', command],
    ['zkl lock', async (path) => (await acquireLease(client, path, { ttlMs: 120_000 })).acquired],
    ['zkl write lock', async (path) => (await new ReadWriteLock(session, path).tryAcquireWrite()) !== undefined],
    ['zkl read lock', async (path) => (await new ReadWriteLock(session, path).tryAcquireRead()) !== undefined],
  ];
}

function foreignWays(cleanup: Cleanup, server: string, patterns: string): Way[] {
  const curator = startProgram(cleanup, [
    'java',
    ...JAVA_FLAGS,
    '-cp',
    CURATOR_CLASS_PATH,
    sourceOf('CuratorLocks.java'),
    server,
  ]);
  const kazoo = startProgram(cleanup, [PYTHON, sourceOf('kazoo_locks.py'), server, patterns]);
  const by =
    (program: Program, kind: string): TryLock =>
    async (path) => {
      program.type(`${kind} ${path}`);
      await program.printed('acquired ');
      return (await program.readUntil(';')) === 'true';
    };
  return [
    ['Curator mutex', by(curator, 'mutex')],
    ['Curator write lock', by(curator, 'write')],
    ['Curator read lock', by(curator, 'read')],
    ['Curator leader latch', by(curator, 'latch')],
    ['kazoo lock', by(kazoo, 'lock')],
    ['kazoo lock, for writing', by(kazoo, 'write')],
    ['kazoo read lock', by(kazoo, 'read')],
    ['kazoo lock, with patterns', by(kazoo, 'patterns')],
  ];
}

test.skipIf(!hasCurator || !hasKazoo)(
  'every pair of locks behaves as the reference says, and two holders are reported',
  { timeout: 600_000 },
  async () => {
    await using cleanup = new Cleanup();
    const cluster = await startZklCluster(cleanup, 1);
    const [client, server] = [cluster.client({ sessionTimeoutMs: PATIENCE_MS }), cluster.endpoints[0]!];
    const page = await readPage('docs/reference/recipes.md');
    const patterns = /extra_lock_patterns=(\[.*\])/.exec(page)![1]!;
    const ways = [...(await ownWays(cleanup, client, server)), ...foreignWays(cleanup, server, patterns)];
    const session = await client.session();
    const leaseUnderPolicy: TryLock = async (path) => {
      await session.create(`${path}/${entryPrefixOf(path, 'app')}`, '', { mode: 'ephemeralSequential', parents: true });
      return true;
    };
    let count = 0;
    for (const [holder, hold] of [...ways, ['zkl lock', leaseUnderPolicy] as const]) {
      for (const [second, tryLock] of ways) {
        const [path, pair] = [`/pair-${count++}`, `${second} after ${holder}`];
        expect(await hold(path), pair).toBe(true);
        const waitsFor = new RegExp(`^\\| ${second} \\|.*\\| (.*) \\|$`, 'm').exec(page)![1]!;
        const isNamed = waitsFor.includes(holder.split(',')[0]!);
        const waits = waitsFor.startsWith('all') ? !isNamed : isNamed;
        expect.soft(await tryLock(path), pair).toBe(!waits);
        const [lock] = (await new Inspector(client).listLocks(path)).locks;
        const isUnreported = ['read', 'kazoo'].some((word) => holder.includes(word) && second.includes(word));
        expect.soft(lock?.conflictingKinds !== undefined, pair).toBe(!waits && !isUnreported);
        // This ends a `zkl lock` that still runs.
        await client.deleteRecursive(path);
      }
    }
  },
);
