/**
 * The entry point for simulating the consensus core alone. It uses no Node.js API, so it also runs
 * in a browser.
 */
export type { Checker, CoreView } from './core/checker.ts';
export { ALL_CHECKERS } from './core/checkers/all-checkers.ts';
export { CoreCluster, type CheckerFactory } from './core/cluster.ts';
export { runSeedUntilLoss as runSeed } from './core/run-seed.ts';
export { PLANTED_BUGS } from './core/planted-bugs.ts';
export type { CoreServer } from './core/server.ts';
export { drawSettings, NO_FAULTS, serverCount, type Settings } from './core/settings.ts';
export { isServingLeader } from './core/workload.ts';
export { UNITS_PER_MS } from '@zkl/testing/virtual-time';
export type { Link } from './shared/faults.ts';
export { LAB_URL, stormFragment } from './shared/lab-link.ts';
export { switchPlantedBugs } from './shared/planted-switches.ts';
export { runEventsAtOnce, type Events } from './shared/drive-event-loop.ts';
export { Violation } from './shared/violation.ts';
export { MILD_NETWORK, type NetworkObserver } from './shared/virtual-network.ts';
export { keyOf } from './shared/zxid-key.ts';
