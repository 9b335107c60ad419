import { simulate } from '@zkl/testing/simulation';
import { inject, test } from 'vitest';
import { keepsGuarantee } from './guarantee.js';

test('a schedule keeps its guarantee under faults', async () => {
  await simulate(keepsGuarantee(), { seeds: inject('isShortRun') ? 1 : 2, ioTimeoutMs: 240_000 });
});
