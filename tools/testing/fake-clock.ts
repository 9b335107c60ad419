import os from 'node:os';
import { vi } from 'vitest';

/**
 * Fakes the global timers and all clocks. With the real uptime, the SDK would take the time that a
 * busy machine loses for system sleep, and let its sessions expire.
 */
export function fakeClock(options?: { shouldAdvanceTime: boolean; advanceTimeDelta: number }): void {
  vi.useFakeTimers({
    toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
    ...options,
  });
  const bootSeconds = os.uptime() - performance.now() / 1_000;
  vi.spyOn(os, 'uptime').mockImplementation(() => bootSeconds + performance.now() / 1_000);
}
