import { expect, it, onTestFinished, vi } from 'vitest';
import { anonymousBytes } from './memory-warnings.js';

vi.mock('./cgroup-memory.js', () => ({ readOrEmpty: () => '' }));

it('measures the memory of a process that can open no file', () => {
  const rss = vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => {
    throw new Error('EMFILE: too many open files, uv_resident_set_memory');
  });
  onTestFinished(() => rss.mockRestore());
  expect(anonymousBytes()).toBeGreaterThan(16 << 20);
  expect(rss).toHaveBeenCalled();
});
