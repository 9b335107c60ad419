import { expect, it } from 'vitest';
import { importFewFiles } from './bundle-packages.ts';

it('a test of one module needs no bundle, but a test that starts a server does', () => {
  expect(importFewFiles(['packages/client-sdk/src/engine/codec/byte-slab.test.ts'])).toBe(true);
  expect(importFewFiles(['tests/sdk/recipes/fencing-and-run-once.test.ts'])).toBe(false);
});
