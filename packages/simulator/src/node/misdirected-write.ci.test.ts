import { MemoryDisk } from '@zkl/log-store';
import { expect, it } from 'vitest';
import { runNodeSeed } from './simulation-level.ts';
import { MisdirectedWrite } from './misdirected-write.ts';
import { WEIGHTS_MAX, type NodeFaultWeights } from './settings.ts';

const BEFORE = { epoch: 1, counter: 7 };
const NO_FAULTS = Object.fromEntries(Object.keys(WEIGHTS_MAX).map((kind) => [kind, 0])) as unknown as NodeFaultWeights;

it.each([
  { when: 'only earlier frames have a header', headersAt: [1_024], writes: 1, floor: BEFORE },
  { when: 'its own header is left', headersAt: [1_024, 3_072], writes: 1, floor: undefined },
  { when: 'the next frame has a header', headersAt: [1_024, 2_304], writes: 1, floor: undefined },
  { when: 'a later write was acknowledged', headersAt: [1_024], writes: 2, floor: undefined },
])('a misdirected write lets the log end at $floor if $when', ({ headersAt, writes, floor }) => {
  const segment = Buffer.alloc(4_096);
  for (const offset of headersAt) segment.write('ZKLF', offset);
  const device = new MemoryDisk();
  device.plant('data/log', segment);
  const write = new MisdirectedWrite('data/log', 1_536, BEFORE);
  for (let count = 0; count < writes; count++) write.onWritten();
  expect(write.floorOn(device)).toEqual(floor);
});

it('a cluster keeps every property when a torn write hides a misdirected one', async () => {
  // Large, slow and frequent writes let about one seed in a hundred reach the case.
  const override = {
    faults: { ...NO_FAULTS, misdirect: 1 },
    faultEvery: 100,
    faultLasts: 150,
    clients: 4,
    thinkTime: 10,
    readShare: 0,
    valueBytes: 400,
    disk: { readUnits: 1, writeUnits: 100, spreadUnits: 1, stallRate: 0 },
  };
  const { failure, counts } = await runNodeSeed(104, { members: false, override });
  expect(failure).toBeUndefined();
  expect(counts.get('misdirected write hidden'), 'the seed must reach this case').toBe(1);
});
