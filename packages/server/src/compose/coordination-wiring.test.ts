/** The components of `Coordination` have their own tests, which cannot see how it connects them. */
import { Readable } from 'node:stream';
import { systemClock } from '@zkl/consensus';
import { MemoryLogStore } from '@zkl/consensus/memory';
import { encodeCommand } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../base/logging/logger.ts';
import { composeReplica } from './compose-replica.ts';
import { Coordination } from '../coordination/coordination.ts';
import { LoopStalls } from '../metrics/loop-stalls.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import type { RunContext } from './server-context.ts';
import { testOwners } from '../testing/test-owners.ts';
import { TestTree } from '../testing/test-tree.ts';
import { createAssert } from '../base/assert.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] }));
afterEach(() => void vi.useRealTimers());

/** The replica's node is never started. Its state changes only when `restore` copies `tree`. */
function setUp() {
  const shared = { options: resolveOptions({}), logger: silentLogger };
  const context: { [Name in keyof RunContext]?: unknown } = {
    ...shared,
    logStore: new MemoryLogStore(),
    dependencies: {},
    loopStalls: new LoopStalls(systemClock),
    accessControl: { status: { enforced: false } },
    stateMemory: { verdict: 'unknown' },
    announcement: { isSettled: false },
  };
  const replica = composeReplica(context as RunContext);
  const owners = testOwners({ requests: 100, requestBytes: 1e6, watches: 100, memoryBytes: 1e6 }).table;
  const coordination = new Coordination(replica, {
    ...shared,
    assert: createAssert(() => undefined),
    owners,
    measures: undefined,
    bounds: undefined,
  });
  const tree = new TestTree({ changesMax: 100, bytesMax: 65_536 });
  const session = tree.apply({ kind: 'sessionOpen', timeoutMs: 60_000, secretHash: new Uint8Array(32) })[0]!.zxid;
  const restore = (): Promise<void> =>
    replica.digested.restore(Readable.from(Array.from(tree.state.snapshot(), (chunk) => chunk.slice())));
  return { replica, coordination, tree, session, restore };
}

it("notifies a lock's waiter after a snapshot is restored, although no write follows", async () => {
  const { coordination, tree, session, restore } = setUp();
  tree.create('/l');
  const join = encodeCommand(
    { kind: 'create', path: '/l/lock-', data: null, mode: 'ephemeralSequential' },
    { session },
  );
  tree.applyBytes(1_000, join, join);
  await restore();
  const turns: boolean[] = [];
  const waiter = { lock: '/l', name: 'lock-0000000001', czxid: tree.zxid };
  expect(coordination.streams.queues.add({ ...waiter, onTurn: (isFirst) => turns.push(isFirst) })).toBe(true);
  expect(turns).toEqual([]);

  tree.delete('/l/lock-0000000000');
  await restore();
  // The server has missed changes, so the waiter must read the queue itself.
  expect(turns).toEqual([false]);
});

it("confirms a session's heartbeat only after the node's quorum check", async () => {
  const { replica, coordination, session, restore } = setUp();
  await restore();
  const readBarrier = vi.spyOn(replica.node, 'readBarrier').mockReturnValue();
  const status = { role: 'leading', serving: true, epoch: 1, leader: 1 } as const;
  coordination.onStatus(status);
  replica.view.open();
  replica.view.update(status);
  readBarrier.mockClear();

  const outcomes: string[] = [];
  coordination.toucher.touch({ session, attachment: 1 }, 1, (outcome) => outcomes.push(outcome));
  await vi.advanceTimersByTimeAsync(10);
  expect(outcomes).toEqual([]);
  for (const [done] of readBarrier.mock.calls) done(undefined);
  expect(outcomes).toEqual(['alive']);
});
