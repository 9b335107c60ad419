import { CommittedLost } from '@zkl/consensus';
import { expect, it } from 'vitest';
import { toServerError } from './to-server-error.ts';

it('tells what to do when the others have lost what this server knows to be committed', () => {
  const error = toServerError(new CommittedLost({ epoch: 3, counter: 1 }, { epoch: 3, counter: 3 }));
  expect(error).toMatchObject({ code: 'CONFIGURATION', exitCode: 2 });
  expect(error.message).toMatch(/committed writes up to 0x300000003, but the leader has them only up to 0x300000001/);
  expect(error.message).toMatch(/Keep the data directory/);
});

it('calls any other fault a defect', () => {
  expect(toServerError(new Error('of no known kind'))).toMatchObject({ code: 'INTERNAL', exitCode: 1 });
});
