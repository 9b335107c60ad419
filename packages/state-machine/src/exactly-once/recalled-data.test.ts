import { expect, it } from 'vitest';
import type { Command } from '@zkl/wire';
import { Feeder } from '../testing/block-feeder.ts';

function read(path: string): Command {
  return { kind: 'transaction', compares: [], then: [{ kind: 'get', path }], else: [] };
}

it('the result of a retried transaction keeps its data when the stored reply is replaced', () => {
  const feeder = new Feeder();
  feeder.create('/a', 'aaaa');
  feeder.create('/b', 'bbbb');
  const writeId = { clientId: 'client', requestId: 1, answeredThrough: 0 };
  const original = feeder.apply(read('/a'), writeId);
  const [retried] = feeder.applyAll([
    { command: read('/a'), writeId },
    { command: read('/b'), writeId: { ...writeId, requestId: 2, answeredThrough: 1 } },
  ]);
  expect(retried).toEqual(original);
});
