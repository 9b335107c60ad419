import { Counter, Gauge, type Registry } from 'prom-client';
import type { PolicyStatus } from '../security/auth/policy-status.js';
import type { RefusalCount } from '../security/auth/refusals.js';

/** What the metrics of the policy are read from. */
export interface AuthMetricsSource {
  readonly status: PolicyStatus;
  readonly refusals: { readonly counts: readonly RefusalCount[] };
}

const COUNTERS = [
  ['refused', 'zkl_auth_refused_total', 'Calls and operations that the policy refused, by caller and error code.'],
  ['wouldRefuse', 'zkl_auth_would_refuse_total', 'Checks that failed under `enforce: false`, and refused nothing.'],
] as const;

/** Adds the metrics of the policy. */
export function addAuthMetrics(registry: Registry, source: AuthMetricsSource): void {
  const registers = [registry];
  new Gauge({
    name: 'zkl_auth_open_to_everybody',
    help: '1 while this server listens beyond loopback, and enforces no policy or has no secret between servers: anyone who reaches it may do everything.',
    registers,
    collect() {
      this.set(Number(source.status.openToEverybody));
    },
  });
  new Gauge({
    name: 'zkl_auth_policy_enforced',
    help: '1 while a policy is enforced. The label tells the digest of the policy, and is empty without one.',
    labelNames: ['digest'],
    registers,
    collect() {
      this.reset();
      this.set({ digest: source.status.digest }, Number(source.status.enforced));
    },
  });
  for (const [field, name, help] of COUNTERS) {
    new Counter({
      name,
      help,
      labelNames: ['caller', 'code'],
      registers,
      collect() {
        this.reset();
        // So that a sum is 0, and not absent, while nothing was refused.
        this.inc({ caller: 'anyone', code: 'NO_AUTH' }, 0);
        for (const count of source.refusals.counts) this.inc({ caller: count.caller, code: count.code }, count[field]);
      },
    });
  }
}
