import { expect, it, onTestFinished, vi } from 'vitest';
import { anonymousBytes, dataBytesByMemory } from './memory-warnings.js';

vi.mock('./cgroup-memory.js', () => ({ readOrEmpty: () => '', cgroupMemoryBytes: () => Infinity }));
vi.mock('node:os', () => ({ totalmem: () => Infinity }));

it.each([
  { memoryMib: 256, dataMib: 16 },
  { memoryMib: 512, dataMib: 64 },
  { memoryMib: 768, dataMib: 320 },
  { memoryMib: 1_024, dataMib: 576 },
  { memoryMib: 4_096, dataMib: 2_727 },
])('limits the data to $dataMib MiB in $memoryMib MiB of memory', ({ memoryMib, dataMib }) => {
  const limit = vi.spyOn(process, 'constrainedMemory').mockReturnValue(memoryMib * 2 ** 20);
  onTestFinished(() => limit.mockRestore());
  expect(Math.floor(dataBytesByMemory()() / 2 ** 20)).toBe(dataMib);
});

it('measures the memory of a process that can open no file', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  onTestFinished(() => rss.mockRestore());
  expect(anonymousBytes()).toBeGreaterThan(16 << 20);
  expect(rss).toHaveBeenCalled();
});
