import { expect, it, onTestFinished, vi } from 'vitest';
import type { ServerOptionsInput } from './define-options.ts';
import { anonymousBytes, dataLimitOf, unaryWriteBytes } from './memory-warnings.ts';
import { messageBytesMax, valueBytesPossible, writeBytesMax } from './message-sizes.ts';
import { resolveOptions } from './resolve-options.ts';

vi.mock('./cgroup-memory.ts', () => ({ readOrEmpty: () => '', cgroupMemoryBytes: () => Infinity }));
vi.mock('node:os', () => ({ totalmem: () => Infinity }));

const MIB = 2 ** 20;
const LARGEST = { historyBytesMax: 64 * MIB, pendingBytesMax: 64 * MIB, requestBytesInFlightMax: 128 * MIB };

function limitsIn(memoryMib: number, limits: ServerOptionsInput['limits'] = {}) {
  const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(memoryMib * MIB);
  onTestFinished(() => limit.mockRestore());
  return resolveOptions({ limits }).limits;
}

it.each([
  { memoryMib: 256, dataMib: 16, embeddedMib: 16, historyMib: 16 },
  { memoryMib: 512, dataMib: 128, embeddedMib: 64, historyMib: 16 },
  { memoryMib: 768, dataMib: 352, embeddedMib: 320, historyMib: 40 },
  { memoryMib: 1_024, dataMib: 576, embeddedMib: 576, historyMib: 64 },
  { memoryMib: 4_096, dataMib: 2_727, embeddedMib: 2_727, historyMib: 64 },
])('limits the data to $dataMib MiB in $memoryMib MiB of memory', ({ memoryMib, dataMib, embeddedMib, historyMib }) => {
  const limits = limitsIn(memoryMib);
  expect(Math.floor(dataLimitOf(limits, true)() / MIB)).toBe(dataMib);
  expect(Math.floor(dataLimitOf(limits, false)() / MIB)).toBe(embeddedMib);
  const bytes = historyMib * MIB;
  expect(limits).toMatchObject({ historyBytesMax: bytes, pendingBytesMax: bytes, requestBytesInFlightMax: 2 * bytes });
});

it.each([
  { given: LARGEST, dataMib: 64 },
  { given: { historyBytesMax: 1_024 * MIB }, dataMib: 64 },
  { given: { historyBytesMax: 64 * MIB }, dataMib: 112 },
  { given: { historyBytesMax: 4 * MIB }, dataMib: 128 },
  { given: { dataBytesMax: 200 * MIB }, dataMib: 200 },
])('keeps the limits $given, and gives the data only what they save', ({ given, dataMib }) => {
  const limits = limitsIn(512, given);
  expect(limits).toMatchObject(given);
  expect(dataLimitOf(limits, true)() / MIB).toBe(dataMib);
});

it('accepts the same values, writes and messages with any amount of memory', () => {
  for (const memoryMib of [128, 512, 600, 900]) {
    for (const valueBytesMax of [1, MIB, 4 * MIB, 6 * MIB, 9 * MIB, 16 * MIB]) {
      const limits = limitsIn(memoryMib, { valueBytesMax });
      for (const sizeOf of [valueBytesPossible, writeBytesMax, messageBytesMax])
        expect(sizeOf(limits), `${sizeOf.name}: ${valueBytesMax}`).toBe(sizeOf({ ...limits, ...LARGEST }));
    }
  }
});

it('measures the memory of a process that can open no file', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  onTestFinished(() => rss.mockRestore());
  expect(anonymousBytes()).toBeGreaterThan(16 << 20);
  expect(rss).toHaveBeenCalled();
});

it('counts the request of a unary write only below the full limit, and if the write still fits', () => {
  expect(unaryWriteBytes(MIB, 32 * MIB)).toBe(2 * MIB);
  expect(unaryWriteBytes(MIB, 128 * MIB)).toBe(MIB);
  expect(unaryWriteBytes(16 * MIB, 32 * MIB)).toBe(16 * MIB);
});
