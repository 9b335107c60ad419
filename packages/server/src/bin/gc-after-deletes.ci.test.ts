import vm from 'node:vm';
import { expect, onTestFinished, test, vi } from 'vitest';
import { silentLogger } from '../base/logging/logger.ts';
import { gcAfterDeletes } from './gc-after-deletes.ts';

test('a collection is requested each time the data shrinks by 32 MiB, without a warning', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  using measure = vi.spyOn(vm, 'measureMemory');
  using warn = vi.spyOn(process, 'emitWarning');
  const server = { dataBytes: 0 };
  gcAfterDeletes(server, silentLogger);
  const requests = [100, 80, 60, 60, 200, 190, 10].map((mebibytes) => {
    server.dataBytes = mebibytes * 2 ** 20;
    vi.advanceTimersToNextTimer();
    return measure.mock.calls.length;
  });
  expect(requests).toEqual([0, 0, 1, 1, 1, 1, 2]);
  expect(warn).not.toHaveBeenCalled();
  expect(process).toHaveProperty('emitWarning', warn);
});

test('a failed request is logged with its cause', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const error = new Error('not supported');
  using _measure = vi.spyOn(vm, 'measureMemory').mockRejectedValue(error);
  const warn = vi.fn();
  const server = { dataBytes: 2 ** 30 };
  gcAfterDeletes(server, { ...silentLogger, warn });
  await vi.advanceTimersToNextTimerAsync();
  server.dataBytes = 0;
  await vi.advanceTimersToNextTimerAsync();
  expect(warn).toHaveBeenCalledExactlyOnceWith({ event: 'memory_return_failed', error }, expect.any(String));
});
