import { expect, it } from 'vitest';
import { asCaller, tagOf } from './caller-prefix.ts';
import { encodeCommand } from './command-codec.ts';
import { decodeCommand } from './command-decoder.ts';
import { withoutQuotaMark, withQuotaMark } from './quota-guard-prefix.ts';

const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
const DELETE = encodeCommand({ kind: 'delete', path: '/a', expectedVersion: -1 }, { writeId });
const named = (command: Uint8Array) => asCaller(Uint8Array.of(97, 98), command);

it.each([
  ['alone', DELETE, withQuotaMark(DELETE)],
  ['after a caller', named(DELETE), named(withQuotaMark(DELETE))],
])('the mark %s hides neither tag nor command, and can be removed', (_, plain, marked) => {
  expect(tagOf(marked)).toBe(DELETE[0]);
  expect(decodeCommand(marked)).toEqual(decodeCommand(DELETE));
  expect(withoutQuotaMark(marked)).toEqual(plain);
  expect(withoutQuotaMark(plain)).toBe(plain);
});

it('a mark is malformed without a command, twice, or before a caller', () => {
  for (const rest of [new Uint8Array(0), withQuotaMark(DELETE), named(DELETE)])
    expect(decodeCommand(withQuotaMark(rest))).toBeUndefined();
});
