import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const GROWTH_BYTES = 8 * 1024 * 1024;
const CHECK_INTERVAL_MS = 50;

/**
 * Runs a minor garbage collection whenever buffers have grown by a few MiB. Large values allocate
 * little on the heap, so V8 would wait for 64 MiB of them, and then run a full collection. It
 * affects the whole process, so a server inside an application never calls this.
 */
export function gcAfterBuffers(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as NodeJS.GCFunction;
  let leastBytes = Infinity;
  setInterval(() => {
    const bytes = getHeapStatistics().external_memory;
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes < GROWTH_BYTES) return;
    collect({ type: 'minor' });
    leastBytes = bytes;
  }, CHECK_INTERVAL_MS).unref();
}
