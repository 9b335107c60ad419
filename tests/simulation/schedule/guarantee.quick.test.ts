import { simulate } from '@zkl/testing/simulation';
import { test } from 'vitest';
import { keepsGuarantee } from './guarantee.js';

test('a schedule keeps its guarantee under faults', async () => {
  await simulate(keepsGuarantee(), { seeds: 4, ioTimeoutMs: 240_000 });
});
