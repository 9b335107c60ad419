import { ClusterError } from './errors.ts';

/** Maximum size of a local cluster. More servers would only compete for the same disk. */
export const CLUSTER_SIZE_MAX = 15;

/** @throws ClusterError INVALID_OPTION unless a local cluster can have this many servers. */
export function requireClusterSize(size: number): void {
  if (Number.isInteger(size) && size >= 1 && size <= CLUSTER_SIZE_MAX) return;
  const hint = 'Use an odd number: 3 servers tolerate one failure, and 5 tolerate two.';
  throw new ClusterError(
    'INVALID_OPTION',
    `a local cluster must have 1 to ${CLUSTER_SIZE_MAX} servers, not ${size}`,
    hint,
  );
}
