/**
 * Manages a cluster of `zkl-server` processes on this machine, for `zkl cluster` and for tests. The
 * servers outlive the process that started them, so `cluster.json` records their addresses and
 * process ids, and any later process can find, inspect and stop them.
 */
export { compareDigests } from '@zkl/client-sdk/inspect';
export { type MemberStatus } from '../local-cluster/members/member-status.ts';
export type { ClusterMember } from '../local-cluster/members/cluster-member-args.ts';
export { ProcessCluster } from '../local-cluster/process-cluster.ts';
export { openProcessCluster, startProcessCluster } from '../local-cluster/start-process-cluster.ts';
