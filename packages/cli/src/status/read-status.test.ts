import { expect, test } from 'vitest';
import { isUnmeasured } from './read-status.js';

test.for([
  ['0.9.0', { diskSizeBytes: 1 }, false],
  ['0.12.0', { diskSizeBytes: 1 }, false],
  ['0.12.0', { diskSizeBytes: 0 }, true],
  ['0.13.0', { diskSizeBytes: 1 }, true],
  ['1.0.0', { diskSizeBytes: 1 }, true],
  ['0.13.0', { diskSizeBytes: 1, directoryFault: '' }, false],
  ['0.13.0', { diskSizeBytes: 0, directoryFault: 'is gone' }, false],
] as const)('a server of %s that reports %j is asked again: %s', ([version, diagnostics, expected]) => {
  expect(isUnmeasured({ diagnostics } as Parameters<typeof isUnmeasured>[0], version)).toBe(expected);
});
