import { sample } from '@zkl/dev-tools/sample';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { runStory } from '../testing/story.js';

/**
 * Seven voters lose their leader, 7. Four of the others reach each other, and two reach only some.
 */
const partition = fc.record({
  order: fc.shuffledSubarray([1, 2, 3, 4, 5, 6], { minLength: 6 }),
  links: fc.array(fc.boolean(), { minLength: 12, maxLength: 12 }),
  /** How many of the leader's last two writes each server has. */
  writes: fc.array(fc.nat(2), { minLength: 6, maxLength: 6 }),
});

it('a connected majority elects a leader, whatever the other voters reach and have logged', async () => {
  await fc.assert(
    fc.property(partition, ({ order, links, writes }) => {
      const cuts = order
        .slice(0, 2)
        .flatMap((poor, row) =>
          order.flatMap((other, at) => (at > row && !links[6 * row + at] ? [`cut ${poor} ${other}`] : [])),
        );
      const lastWrites = [0, 1].flatMap((count) => [
        ...order.filter((id) => writes[id - 1] === count).map((id) => `cut 7 ${id}`),
        'propose 7',
        'settle',
      ]);
      const commands = ['cluster 7', 'settle', 'run 5', ...cuts, ...lastWrites, 'crash 7', 'run 200', '----', ''];
      const played = runStory([...commands, 'status', '----', ''].join('\n'));
      expect(played).toMatch(/^[1-6] leading, serving/m);
    }),
    { numRuns: sample(60) },
  );
});
