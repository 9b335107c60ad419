// @module-tag variant
import { inject } from 'vitest';
import { logStoreSuite } from '../testing/log-store-suite.js';
import { MemoryLogStore } from './memory-log-store.js';

logStoreSuite(
  'MemoryLogStore',
  () => {
    const store = new MemoryLogStore({ retainBytes: 10_000 });
    return Promise.resolve({ create: () => store, dispose: () => Promise.resolve() });
  },
  inject('isFullSample') ? 20 : 4,
  { strict: true },
);
