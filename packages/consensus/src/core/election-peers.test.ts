import { expect, it, vi } from 'vitest';
import { createContext, zxidOf } from '../testing/sample-core-context.ts';
import { ElectionPeers } from './election-peers.ts';

/** Server 2 of three hears server 1, and server 3, which has just reconnected. */
function contextWithReconnected(recovery = {}) {
  const ctx = createContext(recovery);
  for (const peer of [1, 3]) ctx.reachable.add(peer);
  ctx.lostAt.set(3, 0);
  return ctx;
}

it.each([
  ['a history', {}, [1]],
  ['a damaged log', { damaged: true }, [1, 3]],
  ['only a promise', { acceptedEpoch: 1, currentEpoch: 0, lastZxid: zxidOf(0, 0) }, [1, 3]],
])('a server with %s leaves out a reconnected peer only if it can do without it', (_name, recovery, included) => {
  const peers = new ElectionPeers(contextWithReconnected(recovery), undefined, 0);
  expect([...peers.included(() => true)]).toEqual(included);
});

it('a server with a slow disk waits for the votes of steady peers before it includes a reconnected one', () => {
  const ctx = contextWithReconnected();
  vi.spyOn(ctx.disk, 'syncTicks', 'get').mockReturnValue(0.5);
  const peers = new ElectionPeers(ctx, undefined, 0);
  const included = [1, 2].map((now) => {
    ctx.now = now;
    return [...peers.included(() => false)];
  });
  expect(included).toEqual([[1], [1, 3]]);
});
