import { expect, it, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import { initialListOf, Membership } from '../membership.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { composeMembers, recallMembers } from './compose-members.ts';

const GROWN = {
  list: initialListOf(resolveOptions({ members: '1=localhost:7001,2=localhost:7002' }).members),
  zxid: { epoch: 1, counter: 5 },
  isCommitted: false,
};

/** The only initial member, whose log lists a second one. */
function firstServer(initialClusterState: 'auto' | 'existing', secret: object = { peerSecret: '0123456789abcdef' }) {
  const options = resolveOptions({ host: 'localhost', ...secret, initialClusterState });
  const node = { status: { members: GROWN }, onStatus: vi.fn() };
  const membership = new Membership(1, options.members);
  return { options, membership, node, transport: { on: vi.fn() }, logger: silentLogger } as unknown as ReplicaCore;
}

it('the first server of a grown cluster starts only with "existing"', () => {
  expect(() => recallMembers(firstServer('auto'))).toThrow('start it with --initial-cluster-state existing');
  const existing = firstServer('existing');
  recallMembers(existing);
  expect(existing.membership.ids).toEqual([1, 2]);
});

it('the first server of a grown cluster does not start without the peer secret', () => {
  expect(() => recallMembers(firstServer('existing', {}))).toThrow("needs the cluster's peer secret");
});

it.each([
  ['auto', false, ['CONFIGURATION']],
  ['auto', true, []],
  ['existing', false, []],
] as const)('with "%s" (next start has "existing": %s), a second member ends it with %j', (state, restarts, codes) => {
  const core = firstServer(state);
  const found: string[] = [];
  const dependencies = { restartsAsExisting: restarts, onFatal: ({ code }: { code: string }) => found.push(code) };
  composeMembers(core, dependencies as never);
  core.membership.update(GROWN);
  expect(found).toEqual(codes);
});
