import { rename } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';

const IN_USE_CODES: ReadonlySet<string | undefined> = new Set(['EPERM', 'EBUSY', 'EACCES']);
/** The delays double up to this, and so add up to about five seconds. */
const RETRY_MS_MAX = 2_560;

/**
 * Renames a file. Windows refuses that while the target is open, or while a virus scanner reads the
 * source, so the call is repeated there for a few seconds.
 */
export async function renameFile(from: string, to: string): Promise<void> {
  for (let retryMs = 5; ; retryMs *= 2) {
    try {
      return await rename(from, to);
    } catch (error) {
      const isInUse = process.platform === 'win32' && IN_USE_CODES.has((error as NodeJS.ErrnoException).code);
      if (!isInUse || retryMs > RETRY_MS_MAX) throw error;
      await delay(retryMs);
    }
  }
}
