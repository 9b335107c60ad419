import { Gauge, type Registry } from 'prom-client';
import type { ReloadState } from '../base/watched-files.js';

/** Adds the metric of the files that are read again. */
export function addFileMetrics(registry: Registry, reloads: () => readonly ReloadState[]): void {
  new Gauge({
    name: 'zkl_reload_failed',
    help: '1 while changed files cannot be used, and what was read before stays in force. The event reload_failed says why.',
    labelNames: ['what'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { what, failed } of reloads()) this.set({ what }, Number(failed));
    },
  });
}
