import { sample } from '@zkl/dev-tools/sample';
import { logStoreSuite } from '../testing/log-store-suite.ts';
import { MemoryLogStore } from './memory-log-store.ts';

logStoreSuite(
  'MemoryLogStore',
  () => {
    const store = new MemoryLogStore({ retainBytes: 10_000 });
    return Promise.resolve({ create: () => store, dispose: () => Promise.resolve() });
  },
  sample(4, 4, 20),
  { strict: true },
);
