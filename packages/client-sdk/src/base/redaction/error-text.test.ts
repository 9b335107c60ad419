import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { invalidValue } from '../../client/typed-znode/codec.ts';
import { makeError } from '../api/zkl-error.ts';
import { errorText, loggableError } from './error-text.ts';

const ADDRESS = 'https://api.test/hooks/KEY';
const failure = new Error(`POST ${ADDRESS}`);

it.each<[string, unknown]>([
  ['a message', failure],
  ['a string', ADDRESS],
  ['a code', Object.assign(new Error('failed'), { code: ADDRESS })],
  ['a cause', new Error('failed', { cause: failure })],
  ['an aggregate', new AggregateError([failure, ADDRESS])],
  ['a long field', { reason: `https://${'KEY'.repeat(50)}@api.test` }],
  ["a codec's error", invalidValue('/a', 'Invalid', failure)],
  ['an error of zkl', makeError({ code: 'BAD_ARGUMENTS', outcome: 'rejected', message: 'Invalid', path: ADDRESS })],
])('an address in %s is redacted in a copy', (_, thrown) => {
  const shown = errorText(thrown) + inspect(loggableError(thrown), { depth: 9 });
  expect(shown).toContain('https://api.test');
  expect(shown).not.toContain('KEY');
  expect(inspect(thrown)).toContain('KEY');
});

it("the application gets a codec's whole message", () => {
  expect(invalidValue('/a', 'Invalid', failure).message).toContain(ADDRESS);
});

it('a copy has the name of its class', () => {
  class PaymentDeclined extends Error {}
  for (const type of [PaymentDeclined, TypeError, Error]) {
    const copy = loggableError(new type('failed')) as Error;
    expect([copy.name, copy.constructor.name]).toEqual([type.name, type.name]);
  }
});

it('an empty cause is omitted', () => {
  expect(errorText(new Error('failed', { cause: {} }))).toBe('failed');
});
