import { Readable } from 'node:stream';
import { encodeCommand, LEVEL_OF_ZOOKEEPER, PERMISSION_ALL } from '@zkl/wire';
import { afterEach, expect, it, vi } from 'vitest';
import { TestTree } from '../../testing/test-tree.js';
import { AclExposure } from './acl-exposure.js';
import { parsePolicy } from './parse-policy.js';

afterEach(() => void vi.useRealTimers());

it('a search whose tree is discarded starts again on the restored tree', async () => {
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
  tree.applyBytes(1_000, ...Array.from({ length: 2_500 }, (_, index) => create(`/closed-${index}`)), create('/open'));
  const policy = parsePolicy('grants:\n  - { path: /open, to: anyone, allow: [read] }', 'policy.yaml');
  const dependencies = {
    options: { host: '0.0.0.0', members: new Map() },
    logger: { warn: vi.fn() },
    accessControl: { trust: { policy } },
  };
  const exposure = new AclExposure(dependencies as never, state);
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  expect(exposure.check()).toBe(false);

  const chunks = Array.from(state.snapshot(), (chunk) => chunk.slice());
  state.discardZnodes();
  await state.restore(Readable.from(chunks));
  vi.runAllTimers();
  expect(exposure.check()).toBe(false);
  vi.runAllTimers();
  expect(exposure.check()).toBe(true);
});
