import { readFileSync, writeFileSync } from 'node:fs';

/**
 * The highest anonymous memory of a process since the previous call, in MiB, or 0 if it has exited.
 * Mapped files do not count, because the kernel reclaims them before it kills a process.
 */
export function takePeakMiB(pid: number | undefined): number {
  try {
    const [, peak, files] = /VmHWM:\s*(\d+).*RssFile:\s*(\d+)/s.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    return Math.round((Number(peak) - Number(files)) / 1_024);
  } catch {
    return 0;
  }
}
