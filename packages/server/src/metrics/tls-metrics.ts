import { Counter, Gauge, type Registry } from 'prom-client';
import type { TlsStatus } from '../security/tls/tls-status.js';

/** Registers the metrics for certificate expiry and for plaintext client connections. */
export function addTlsMetrics(registry: Registry, status: () => TlsStatus | undefined): void {
  new Gauge({
    name: 'zkl_certificate_expiry_timestamp_seconds',
    help: 'Unix time at which the first certificate in the chain of this server expires (of="server"), and at which the first CA in tls.caFile that is in use does (of="authority").',
    labelNames: ['of'],
    registers: [registry],
    collect() {
      const ends = { server: status()?.expiresAtMs, authority: status()?.authorityExpiresAtMs };
      for (const [of, atMs] of Object.entries(ends)) if (atMs !== undefined) this.set({ of }, atMs / 1000);
    },
  });
  new Counter({
    name: 'zkl_clear_text_connections_total',
    help: 'Client connections that were served without TLS.',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(status()?.clearText.total ?? 0);
    },
  });
}
