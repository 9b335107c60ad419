import type { PutCommand } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { bytesOf, Feeder } from '../testing/block-feeder.ts';
import { codeOf, digestAfter, set } from '../testing/shorthands.ts';

const put = (ttlMs?: number): PutCommand => ({ kind: 'put', path: '/a', data: bytesOf('new'), ttlMs });

function withZnode(mode: 'persistent' | 'container' | 'ephemeral' | 'ttl', level: number): Feeder {
  const feeder = new Feeder();
  feeder.raiseLevel(level);
  expect(codeOf(feeder.make('/a', mode, feeder.open()))).toBe('created');
  return feeder;
}

it.each([
  ['persistent', undefined, 'set'],
  ['container', undefined, 'set'],
  ['ephemeral', undefined, 'NODE_EXISTS'],
  ['ttl', undefined, 'NODE_EXISTS'],
  ['persistent', 1_000, 'NODE_EXISTS'],
  ['container', 1_000, 'NODE_EXISTS'],
  ['ephemeral', 1_000, 'NODE_EXISTS'],
  ['ttl', 1_000, 'set'],
  ['ttl', 1_001, 'NODE_EXISTS'],
  ['persistent', 0, 'BAD_ARGUMENTS'],
] as const)('at feature level 8, a put of a znode of the mode %s with the TTL %s: %s', (mode, ttlMs, outcome) => {
  const feeder = withZnode(mode, 8);
  expect(codeOf(feeder.apply(put(ttlMs)))).toBe(outcome);
  expect(feeder.machine.get('/a')).toMatchObject({ data: bytesOf(outcome === 'set' ? 'new' : '') });
});

it('a put with a TTL changes nothing below feature level 8', () => {
  expect(codeOf(withZnode('ttl', 7).apply(put(1_000)))).toBe('MARSHALLING_ERROR');
});

it.each([
  [set('/a', 9), 'BAD_VERSION'],
  [set('/missing'), 'NO_NODE'],
])('a refused set changes nothing: %#', async (command, code) => {
  const feeder = withZnode('persistent', 8);
  const unchanged = await digestAfter(feeder, 1);
  expect(codeOf(feeder.apply(command))).toBe(code);
  expect(feeder.machine.digest).toBe(unchanged);
});

describe.each(['ephemeral', 'ttl'] as const)('a znode of the mode %s', (mode) => {
  it('takes a plain put until the raise, whose retry keeps its result, and a set afterwards', () => {
    const feeder = withZnode(mode, 7);
    const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
    const before = feeder.send(put(), { writeId });
    expect(codeOf(before)).toBe('set');
    feeder.raiseLevel(8);
    expect(feeder.send(put(), { writeId })).toEqual(before);
    expect(codeOf(feeder.apply(put()))).toBe('NODE_EXISTS');
    expect(codeOf(feeder.apply(set('/a')))).toBe('set');
  });
});
