import type { Registry } from '@prometheus-io/client';
import type { PolicyStatus } from '../security/auth/policy-status.ts';
import type { RefusalCount } from '../security/auth/denied-call-tracker.ts';
import { addLabelledMetric, addMetric } from './add-metric.ts';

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
  addMetric(
    registry,
    'zkl_auth_open_to_everybody',
    '1 while this server listens on a non-loopback address without an enforced policy or without a peer secret, so that anyone who can reach it has full access.',
    () => Number(source.status.openToEverybody),
  );
  addLabelledMetric(
    registry,
    'zkl_auth_policy_enforced',
    '1 while a policy is enforced. The label contains the digest of the policy, and is empty if there is no policy.',
    ['digest'],
    () => [[{ digest: source.status.digest }, Number(source.status.enforced)]],
  );
  for (const [field, name, help] of COUNTERS) {
    addLabelledMetric(registry, name, help, ['caller', 'code'], () => [
      // Always export one series, so that `sum()` gives 0 instead of no data before the first
      // rejection.
      [{ caller: 'anyone', code: 'NO_AUTH' }, 0],
      ...source.refusals.counts.map((count) => [{ caller: count.caller, code: count.code }, count[field]] as const),
    ]);
  }
}
