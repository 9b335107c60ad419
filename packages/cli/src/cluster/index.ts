/**
 * Manages a cluster of `zkl-server` processes on this machine, for `zkl cluster` and for tests. The
 * servers outlive the process that started them, so `cluster.json` records their addresses and
 * process ids, and any later process can find, inspect and stop them.
 */
export { CLUSTER_FILE, CLUSTER_FOLDER, findClusterFolder } from './cluster-file.js';
export { CLUSTER_SIZE_MAX } from './cluster-size.js';
export type { Origin } from './cluster-state.js';
export type { ClusterTls } from './cluster-tls.js';
export { ClusterError, type ClusterErrorCode } from './errors.js';
export { compareDigests, type DigestComparison } from '@zkl/client-sdk/inspect';
export { lagOf, type MemberStatus } from './member-status.js';
export type { ClusterMember } from './members.js';
export { ProcessCluster, type ServerArgs, type StopOptions } from './process-cluster.js';
export type { ProcessEnd } from './process-end.js';
export type { Resized, ResizeOptions } from './resize.js';
export { openProcessCluster, type ProcessClusterOptions, startProcessCluster } from './start-process-cluster.js';
export type { WaitingOptions } from './wait-until.js';
