import { rename } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { renameFile } from './rename-file.ts';

vi.mock('node:fs/promises');
vi.mock('node:timers/promises');

const inUse = Object.assign(new Error('in use'), { code: 'EPERM' });
const runOn = (platform: NodeJS.Platform) => vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);

beforeEach(() => void vi.mocked(rename).mockReset());
afterEach(() => void vi.restoreAllMocks());

it('repeats a rename on Windows until the file is no longer in use', async () => {
  runOn('win32');
  vi.mocked(rename).mockRejectedValueOnce(inUse).mockRejectedValueOnce(inUse).mockResolvedValue();
  await renameFile('a', 'b');
  expect(rename).toHaveBeenCalledTimes(3);
});

it.each([
  ['win32', 11],
  ['linux', 1],
] as const)('on %s, gives up after %i attempts', async (platform, attempts) => {
  runOn(platform);
  vi.mocked(rename).mockRejectedValue(inUse);
  await expect(renameFile('a', 'b')).rejects.toBe(inUse);
  expect(rename).toHaveBeenCalledTimes(attempts);
});

it('does not repeat a rename of a missing file on Windows', async () => {
  runOn('win32');
  vi.mocked(rename).mockRejectedValueOnce(Object.assign(new Error('missing'), { code: 'ENOENT' }));
  await expect(renameFile('a', 'b')).rejects.toThrow('missing');
});

it('waits between the attempts', async () => {
  runOn('win32');
  vi.mocked(rename).mockRejectedValueOnce(inUse);
  vi.mocked(delay).mockReturnValueOnce(new Promise(() => undefined));
  void renameFile('a', 'b');
  await new Promise(setImmediate);
  expect(rename).toHaveBeenCalledTimes(1);
});
