import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const GROWTH_BYTES = 8 * 1024 * 1024;
const CHECK_INTERVAL_MS = 50;
/** The interval just after a collection. Large values can allocate over 1 MiB per millisecond. */
const BURST_INTERVAL_MS = 2;

/**
 * Runs a minor garbage collection whenever buffers have grown by a few MiB. Large values allocate
 * little on the heap, so V8 would wait for 64 MiB of them, and then run a full collection. It
 * affects the whole process, so a server inside an application never calls this.
 */
export function gcAfterBuffers(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  let leastBytes = Infinity;
  let burstEndMs = 0;
  const check = (): void => {
    const bytes = getHeapStatistics().external_memory;
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes >= GROWTH_BYTES) {
      collect({ type: 'minor' });
      leastBytes = bytes;
      burstEndMs = performance.now() + CHECK_INTERVAL_MS;
    }
    setTimeout(check, performance.now() < burstEndMs ? BURST_INTERVAL_MS : CHECK_INTERVAL_MS).unref();
  };
  check();
}
