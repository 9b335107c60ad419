import { Readable } from 'node:stream';
import { encodeCommand, LEVEL_OF_ZOOKEEPER, PERMISSION_ALL } from '@zkl/wire';
import { afterEach, expect, it, vi } from 'vitest';
import { TestTree } from '../../testing/test-tree.ts';
import { AclExposure } from './acl-exposure.ts';
import { parsePolicy } from './parse-policy.ts';

afterEach(() => void vi.useRealTimers());

const policyOpening = (path: string) => parsePolicy(`grants: [{ path: ${path}, to: anyone, allow: read }]`, 'p.yaml');

/** A tree whose znodes have ACLs. Anyone may read the last one, `/open`. */
function setUp(closedCount: number) {
  const tree = new TestTree();
  const { state } = tree;
  const acl = [{ permissions: PERMISSION_ALL, scheme: 'digest', id: 'ann:hash' }];
  tree.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
  const tags = { session: tree.zxid, guard: { attachment: 0, authIds: [] } };
  const create = (path: string): Uint8Array =>
    encodeCommand({ kind: 'create', path, data: null, mode: 'persistent', acl }, tags);
  tree.apply({
    kind: 'raiseLevel',
    level: LEVEL_OF_ZOOKEEPER,
    limits: state.firstLimits,
    history: { id: new Uint8Array(16).fill(1) },
  });
  tree.applyBytes(
    1_000,
    ...Array.from({ length: closedCount }, (_, index) => create(`/closed-${index}`)),
    create('/open'),
  );
  const trust = { policy: policyOpening('/open') };
  const dependencies = {
    options: { host: '0.0.0.0', members: new Map() },
    logger: { warn: vi.fn() },
    accessControl: { trust },
  };
  const exposure = new AclExposure(dependencies as never, state);
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  return { tree, state, exposure, trust, warn: dependencies.logger.warn };
}

it('warns once about an unprotected ACL, and reports it until the znode or the grant is gone', () => {
  const { tree, exposure, trust, warn } = setUp(1);
  expect([exposure.check(), exposure.check()]).toEqual([true, true]);
  expect(warn).toHaveBeenCalledOnce();
  tree.delete('/open');
  expect(exposure.check()).toBe(false);
  trust.policy = policyOpening('/');
  expect(exposure.check()).toBe(true);
  trust.policy = policyOpening('/other');
  expect(exposure.check()).toBe(false);
});

it('a search ends when its policy is replaced', () => {
  const { exposure, trust } = setUp(2_500);
  exposure.check();
  trust.policy = policyOpening('/other');
  exposure.check();
  vi.runAllTimers();
  expect(exposure.check()).toBe(false);
});

it('a search whose tree is discarded starts again on the restored tree', async () => {
  const { state, exposure } = setUp(2_500);
  expect(exposure.check()).toBe(false);

  const chunks = Array.from(state.snapshot(), (chunk) => chunk.slice());
  state.discardZnodes();
  await state.restore(Readable.from(chunks));
  vi.runAllTimers();
  expect(exposure.check()).toBe(false);
  vi.runAllTimers();
  expect(exposure.check()).toBe(true);
});
