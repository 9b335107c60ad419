// Under Jest, the errors of Node.js belong to another realm than the client.
import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { promiseTry } from './base/promises/promise-try.ts';
import { attemptsOfRead, failureError } from './transport/errors/call-failure.ts';

const cause = runInNewContext("new Error('no route')") as Error;

it('an error of another realm is passed on unchanged', async () => {
  const fail = (): never => {
    throw cause;
  };
  await expect(promiseTry(fail)).rejects.toBe(cause);
});

it('a failed call names a cause of another realm', () => {
  const error = failureError(attemptsOfRead('/a'), { kind: 'lost', reason: 'It broke', cause } as never, 'a:1');
  expect(error.message).toContain('(no route)');
});
