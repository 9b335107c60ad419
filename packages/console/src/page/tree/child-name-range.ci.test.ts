import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { covers, updateRange, type NameRange } from './child-name-range.ts';

const name = fc.string({ unit: fc.constantFrom('a', 'b', 'é', '\ud7ff', '\uf900'), minLength: 1, maxLength: 3 });
const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

describe('updateRange', () => {
  it('holds exactly the existing names that the range covers, in the order of the servers', async () => {
    const batches = fc.array(fc.array(fc.tuple(name, fc.boolean())));
    await fc.assert(
      fc.property(fc.option(name, { nil: '' }), batches, fc.integer({ min: 1, max: 20 }), (from, all, namesMax) => {
        const existing = new Set<string>();
        let range: NameRange = { from, to: undefined, names: [] };
        for (const batch of all) {
          for (const [one, exists] of batch) void (exists ? existing.add(one) : existing.delete(one));
          range = updateRange(range, new Map(batch), namesMax);
          expect(range.names).toEqual([...existing].filter((one) => covers(range, one)).sort(byBytes));
          expect(range.names.length).toBeLessThanOrEqual(namesMax);
        }
      }),
    );
  });

  it('ends the range only when it has too many names', () => {
    const range = { from: '', to: undefined, names: ['a', 'c'] };
    expect(updateRange(range, new Map([['b', true]]), 3)).toEqual({ from: '', to: undefined, names: ['a', 'b', 'c'] });
    expect(updateRange(range, new Map([['b', true]]), 2)).toEqual({ from: '', to: 'b', names: ['a', 'b'] });
  });
});
