import { buffer } from 'node:stream/consumers';
import { runInNewContext } from 'node:vm';
import { expect, test, vi } from 'vitest';
import type { Block } from '../core/block.ts';
import { ZXID_ZERO } from '../core/zxid.ts';
import { LoopbackNetwork } from '../memory/index.ts';
import { BlockMaker } from '../testing/log-samples.ts';
import { copyBlock, copyBytes, copyingTransport } from './defensive-copies.ts';

test.each([1, 2])('the chunks of a transfer stay valid if only server %i copies them', async (copying) => {
  const network = new LoopbackNetwork();
  const ends = [1, 2].map((id) => (id === copying ? copyingTransport(network.transport(id)) : network.transport(id)));
  let received = '';
  for (const end of ends) {
    await end.start({
      onMessage: vi.fn(),
      onPeerUp: vi.fn(),
      onPeerLost: vi.fn(),
      onSnapshot: async (_from, _attempt, _zxid, chunks) => {
        received = String(await buffer(chunks));
      },
    });
  }
  async function* reusing(): AsyncIterable<Uint8Array> {
    const bytes = Buffer.alloc(1);
    for (const letter of 'abc') yield bytes.fill(letter);
  }
  const reader = { zxid: ZXID_ZERO, sizeBytes: 3, chunks: reusing(), close: () => Promise.resolve() };
  await ends[0]!.sendSnapshot(2, 1, reader, new AbortController().signal);
  expect(received).toBe('abc');
});

test('a Buffer stays a Buffer, and bytes from another realm are accepted', () => {
  expect(copyBytes(Buffer.from('a'), 'It').toString()).toBe('a');
  expect([...copyBytes(runInNewContext('Uint8Array.of(7)') as Uint8Array, 'It')]).toEqual([7]);
});

test('a block that a transport has sent as JSON is refused', () => {
  const block = JSON.parse(JSON.stringify(new BlockMaker().next())) as Block;
  expect(() => copyBlock(block)).toThrow("A block's payload must be a Uint8Array, not Object");
});
