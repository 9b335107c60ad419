/**
 * Records the disk operations of a log store and simulates a power loss at each of them, and within
 * each write after every byte and with each sector missing. Writes that are in flight together are
 * also torn together. The store must recover the state before the step, after it, or a prefix of
 * it, and must report no damage.
 */
import { BlockMaker, pattern } from '@zkl/consensus/testing';
import { sample } from '@zkl/dev-tools/sample';
import { describe, expect, it } from 'vitest';
import { SECTOR_BYTES } from './base/format.ts';
import type { CrashFate } from './disk/memory-file.ts';
import { check, type CrashPoint, type Step, trace } from './testing/test-crash.ts';
import { Tally } from './testing/crash-outcome-tally.ts';

/**
 * Returns a scenario with every kind of step: appends, a truncation, a segment rollover, saved and
 * installed snapshots, purges and hard states. It is small enough to crash at every byte.
 */
function smallScenario(): Step[] {
  const maker = new BlockMaker();
  const steps: Step[] = [];
  steps.push({ kind: 'write', write: { blocks: maker.several(2), hardState: { acceptedEpoch: 1, currentEpoch: 1 } } });
  const shared = maker.last;
  steps.push({ kind: 'write', write: { blocks: maker.several(2, { payloadBytes: 30 }) } });
  steps.push({ kind: 'save', zxid: shared, chunks: [pattern(100, 1)] });
  maker.goOnFrom(shared);
  const blocks = maker.several(2, { epoch: 2, payloadBytes: 300 });
  steps.push({
    kind: 'write',
    write: { truncateTo: shared, blocks, hardState: { acceptedEpoch: 2, currentEpoch: 2 } },
  });
  // The second of these writes does not fit into the segment, and causes a rollover.
  for (let count = 0; count < 2; count += 1)
    steps.push({ kind: 'write', write: { blocks: maker.several(2, { payloadBytes: 500 }) } });
  steps.push({ kind: 'save', zxid: maker.last, chunks: [pattern(60, 2)] });
  steps.push({ kind: 'write', write: { blocks: [maker.next()] } });
  const installed = { epoch: 4, counter: 500 };
  steps.push({ kind: 'install', zxid: installed, chunks: [pattern(80, 5)] });
  maker.goOnFrom(installed);
  steps.push({ kind: 'write', write: { blocks: [maker.next()], hardState: { acceptedEpoch: 5, currentEpoch: 4 } } });
  return steps;
}

/**
 * Every `STRIDE`th byte is a crash point, and those within `ENDS_BYTES` of either end of a write.
 * With `SAMPLE=1000`, every byte is.
 */
const [STRIDE, ENDS_BYTES] = [23, 12];

/**
 * Returns the byte counts after which to cut off a write. Zero-filling is sampled more sparsely.
 */
function cutsOf({ operation }: CrashPoint): number[] {
  const length = operation.bytes ?? 0;
  const counts = Array.from({ length: length + 1 }, (_, count) => count);
  const isFill = operation.path.endsWith('.tmp') && length >= 4_096;
  const stride = Math.ceil((isFill ? 701 : STRIDE) / sample(1));
  const ends = isFill ? 1 : ENDS_BYTES;
  return counts.filter((count) => count % stride === 0 || count <= ends || count >= length - ends);
}

function fatesOf(point: CrashPoint): CrashFate[] {
  const scopes = point.inFlight.length > 1 ? [false, true] : [false];
  const variants = (under: CrashFate['under']): CrashFate[] =>
    scopes.flatMap((tearsAll) => [true, false].map((keepsUnsynced) => ({ keepsUnsynced, under, tearsAll })));
  const { kind, position = 0, bytes = 0 } = point.operation;
  if (kind !== 'write') return variants(undefined);
  const sectors = Math.floor((position + bytes - 1) / SECTOR_BYTES) - Math.floor(position / SECTOR_BYTES) + 1;
  return [
    ...cutsOf(point).flatMap((count) => variants({ kind: 'bytes', count })),
    ...Array.from({ length: sectors }, (_, missing) => variants({ kind: 'sectors', missing })).flat(),
  ];
}

describe('a power failure', () => {
  it('at any byte of a write, or any sync, leaves a valid state and no damage', async () => {
    const tally = new Tally();
    for (const [at, point] of (await trace(smallScenario())).entries()) {
      const { kind, path } = point.operation;
      for (const fate of fatesOf(point)) {
        const device = point.device.fork({});
        device.crashAt(path, fate);
        tally.add(kind, await check(device, point, `crash ${at}, ${JSON.stringify(fate)}`));
      }
    }
    // Check that the run covered every kind of disk operation, and every outcome.
    for (const kind of ['write', 'sync', 'rename', 'remove', 'syncFolder'])
      expect(tally.of(kind), kind).toBeGreaterThan(4);
    for (const outcome of ['before', 'between', 'after'])
      expect(tally.of('write', outcome), outcome).toBeGreaterThan(20);
  }, 3_600_000);
});
