import { Counter, Gauge, type Registry } from 'prom-client';
import type { PolicyStatus } from '../security/auth/policy-status.js';
import type { RefusalCount } from '../security/auth/denied-call-tracker.js';

/** The state from which the authorization metrics are read. */
export interface AuthMetricsSource {
  readonly status: PolicyStatus;
  readonly refusals: { readonly counts: readonly RefusalCount[] };
}

const COUNTERS = [
  ['refused', 'zkl_auth_refused_total', 'Calls and operations that the policy rejected, by caller and error code.'],
  [
    'wouldRefuse',
    'zkl_auth_would_refuse_total',
    'Authorization checks that failed but were allowed because of `enforce: false`.',
  ],
] as const;

/** Registers the metrics for the access policy and for rejected calls. */
export function addAuthMetrics(registry: Registry, source: AuthMetricsSource): void {
  const registers = [registry];
  new Gauge({
    name: 'zkl_auth_open_to_everybody',
    help: '1 while this server listens on a non-loopback address without an enforced policy or without a peer secret, so that anyone who can reach it has full access.',
    registers,
    collect() {
      this.set(Number(source.status.openToEverybody));
    },
  });
  new Gauge({
    name: 'zkl_auth_policy_enforced',
    help: '1 while a policy is enforced. The label contains the digest of the policy, and is empty if there is no policy.',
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
        // Always export one series, so that `sum()` gives 0 instead of no data before the first
        // rejection.
        this.inc({ caller: 'anyone', code: 'NO_AUTH' }, 0);
        for (const count of source.refusals.counts) this.inc({ caller: count.caller, code: count.code }, count[field]);
      },
    });
  }
}
