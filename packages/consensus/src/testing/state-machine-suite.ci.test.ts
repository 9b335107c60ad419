import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import type { Block } from '../core/block.ts';
import { STATE_MACHINE_CHECKS } from './state-machine-checks.ts';
import { stateMachineSuite } from './state-machine-suite.ts';
import { linesOf, TextList, textListWith, type Overrides } from './sample-state-machine.ts';

const subject = {
  create: () => new TextList(),
  operations: ['a', 'é', 'c', 'd'].map((item) => Buffer.from(item)),
  read: (list: TextList): unknown => list.items,
};
const applyTo = (list: TextList, block: Block): number[] => TextList.prototype.apply.call(list, block);

async function runChecks(changes: Partial<typeof subject>): Promise<void> {
  for (const check of Object.values(STATE_MACHINE_CHECKS)) await check({ ...subject, ...changes });
}

stateMachineSuite('TextList', subject);

test.each<[string, RegExp, Overrides]>([
  ['an async apply', /apply\(\) must be synchronous/, { apply: async () => [1] }],
  ['an apply that returns a promise', /apply\(\) must be synchronous/, { apply: () => Promise.resolve([1]) }],
  ['one result for a whole block', /one result for each write/, { apply: () => [1] }],
  ['a random result', /depend only on the state/, { apply: () => [Math.random()] }],
  ['the local time', /depend only on the state/, { apply: () => [new Date().getFullYear()] }],
  [
    'a follower that skips writes',
    /resultsWanted/,
    {
      apply(block: Block, wanted: boolean) {
        return wanted ? applyTo(this, block) : [];
      },
    },
  ],
  [
    'a generator as snapshot',
    /too late/,
    {
      *snapshot() {
        yield* linesOf([...this.items]);
      },
    },
  ],
  [
    'an iterator over the live state',
    /too late/,
    {
      snapshot() {
        return linesOf(this.items);
      },
    },
  ],
  ['an async snapshot', /synchronous iterator/, { snapshot: async () => linesOf([]) }],
  ['a snapshot of strings', /chunk .* must be a Uint8Array/, { snapshot: () => ['a'].values() }],
  [
    'a restore that decodes each chunk',
    /chunks of 1 bytes/,
    {
      async restore(chunks: AsyncIterable<Uint8Array>) {
        let all = '';
        for await (const chunk of chunks) all += new TextDecoder().decode(chunk);
        this.items = all.split('\n').slice(0, -1);
      },
    },
  ],
  [
    'a restore that returns before it has read',
    /must rebuild the state/,
    {
      async restore(chunks: AsyncIterable<Uint8Array>) {
        void TextList.prototype.restore.call(this, chunks);
      },
    },
  ],
  [
    'a restore that keeps the old state',
    /replace the whole state/,
    {
      async restore(chunks: AsyncIterable<Uint8Array>) {
        this.items.push(...(await text(chunks)).split('\n').slice(0, -1));
      },
    },
  ],
])('the suite names %s', async (_, message, overrides) => {
  await expect(runChecks({ create: () => textListWith(overrides) })).rejects.toThrow(message);
});

test('the suite refuses input with which it would prove nothing', async () => {
  await expect(runChecks({ read: () => undefined })).rejects.toThrow('must change what read() returns');
  await expect(runChecks({ operations: [] })).rejects.toThrow('at least two operations');
  await expect(runChecks({ operations: ['a', 'b'] as never })).rejects.toThrow('must be a Uint8Array');
});
