import type { LogStore } from '@zkl/consensus';
import { FileLogStore } from '@zkl/log-store';

/**
 * Why the next start would not find the data that the store writes, or `''` if it would. Undefined
 * if that is unknown. A store in memory has no directory to lose.
 */
export async function directoryFaultOf(store: LogStore): Promise<string | undefined> {
  if (!(store instanceof FileLogStore)) return '';
  return store.findMissingFiles().then(
    (fault) => fault ?? '',
    () => undefined,
  );
}
