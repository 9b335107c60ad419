import { describe, expect, it, vi } from 'vitest';
import { testOwners } from '../../testing/test-owners.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { openWatch } from './open-watch.ts';
import { RecordingSink, TestTree } from '../../testing/test-tree.ts';
import type { WatchStart } from './watch-hub.ts';
import { ALL_TYPES } from './watch-spec.ts';
import type { Watcher } from './watcher.ts';

function startOf(path: string): WatchStart {
  const spec = {
    scope: 'node',
    path,
    types: ALL_TYPES,
    withData: false,
    withStat: false,
    withPrevious: false,
  } as const;
  return { spec, sink: new RecordingSink(), id: 1, from: undefined, withSnapshot: false, progressIntervalMs: 60_000 };
}

const ownerWith = (watches = 10, memoryBytes = 1e6) => testOwners({ watches, memoryBytes }).ownerAt('a');

describe('openWatch', () => {
  it('checks the grant before the limits, and leaves no subscription behind when it refuses', () => {
    const { permit, isObserved } = permitFor('/a');
    const { hub } = new TestTree();
    const open = (path: string, owner = ownerWith(), isAtLimit = false) =>
      openWatch(hub, startOf(path), { permit, owner }, vi.fn(), isAtLimit);
    expect(open('/b', ownerWith(0), true)).toMatchObject({ code: 'NO_AUTH', path: '/b' });
    expect(open('/a', ownerWith(0))).toMatchObject({ code: 'TOO_MANY_WATCHES' });
    expect(open('/a', ownerWith(10, 100))).toMatchObject({ code: 'TOO_MANY_WATCHES' });
    expect(open('/a', ownerWith(), true)).toMatchObject({ code: 'TOO_MANY_WATCHES' });
    expect([hub.size, isObserved()]).toEqual([0, false]);
  });

  it('closes the watch when a new policy takes its grant away, and only then', () => {
    const { permit, grantOnly, isObserved } = permitFor('/a');
    const { hub } = new TestTree();
    const onRevoked = vi.fn();
    const watcher = openWatch(hub, startOf('/a'), { permit, owner: ownerWith() }, onRevoked);
    grantOnly('/');
    expect(hub.size).toBe(1);
    grantOnly('/b');
    grantOnly('/c');
    expect(onRevoked.mock.calls).toEqual([[watcher, expect.objectContaining({ code: 'NO_AUTH' })]]);
    expect([hub.size, isObserved()]).toEqual([0, false]);
  });

  it('stops checking a watch that was removed from the hub', () => {
    const { permit, isObserved } = permitFor('/a');
    const { hub } = new TestTree();
    const owner = ownerWith();
    const watcher = openWatch(hub, startOf('/a'), { permit, owner }, vi.fn());
    expect([isObserved(), owner.held.watches]).toEqual([true, 1]);
    hub.remove(watcher as Watcher);
    expect([isObserved(), owner.held.watches, owner.held.memoryBytes]).toEqual([false, 0, 0]);
  });
});
