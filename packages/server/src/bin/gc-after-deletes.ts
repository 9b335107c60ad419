import vm from 'node:vm';
import type { Logger } from '../base/logging/logger.ts';

/** How far the data must shrink to be worth a collection: the unit in which memory is returned. */
const SHRINK_BYTES_MIN = 32 * 1024 * 1024;
const CHECK_INTERVAL_MS = 1_000;

/**
 * Requests a full garbage collection whenever much data has been deleted. Only that frees the
 * buffers which held the data, and a quiet server may never run one. It affects the whole process,
 * so a server inside an application never calls this.
 */
export function gcAfterDeletes(server: { readonly dataBytes: number }, logger: Logger): void {
  let peakBytes = 0;
  setInterval(() => {
    const { dataBytes } = server;
    peakBytes = Math.max(peakBytes, dataBytes);
    if (peakBytes - dataBytes < SHRINK_BYTES_MIN) return;
    peakBytes = dataBytes;
    requestCollection().catch((error: unknown) =>
      logger.warn(
        { event: 'memory_return_failed', error },
        'cannot request a garbage collection: the memory of deleted data stays in use until Node.js runs one. Report this line with the version of Node.js',
      ),
    );
  }, CHECK_INTERVAL_MS).unref();
}

/**
 * V8 measures memory during the next full collection, and starts one within 20 s, which serves all
 * waiting requests. Unlike `gc()`, it marks incrementally, so a large heap does not stall writes.
 *
 * Node.js marks this API as experimental.
 */
async function requestCollection(): Promise<void> {
  // oxlint-disable-next-line typescript/unbound-method
  const { emitWarning } = process;
  // The ExperimentalWarning would put two lines of plain text into a JSON log.
  process.emitWarning = () => undefined;
  let measured: Promise<unknown>;
  try {
    measured = vm.measureMemory();
  } finally {
    process.emitWarning = emitWarning;
  }
  await measured;
}
