import { Gauge, type Registry } from 'prom-client';
import type { ReloadState } from '../base/watched-files.js';

/** Registers the metric that reports failed reloads of certificates, secrets and the policy. */
export function addFileMetrics(registry: Registry, reloads: () => readonly ReloadState[]): void {
  new Gauge({
    name: 'zkl_reload_failed',
    help: '1 while changed files are invalid or unreadable, and the previously loaded content stays in effect. The log event reload_failed gives the reason.',
    labelNames: ['what'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { what, failed } of reloads()) this.set({ what }, Number(failed));
    },
  });
}
