/**
 * The entry point for simulating the consensus core alone. It uses no Node.js API, so it also runs
 * in a browser.
 */
export type { Checker, CoreView } from './core/checker.js';
export { ALL_CHECKERS } from './core/checkers/all-checkers.js';
export { CoreCluster, type CheckerFactory } from './core/cluster.js';
export { runSeedUntilLoss as runSeed } from './core/run-seed.js';
export { PLANTED_BUGS } from './core/planted-bugs.js';
export type { CoreServer } from './core/server.js';
export { drawSettings, NO_FAULTS, serverCount, type Settings } from './core/settings.js';
export { isServingLeader } from './core/workload.js';
export { UNITS_PER_MS } from '@zkl/testing/virtual-time';
export type { Link } from './shared/faults.js';
export { LAB_URL, stormFragment } from './shared/lab-link.js';
export { switchPlantedBugs } from './shared/planted-switches.js';
export { runEventsAtOnce, type Events } from './shared/drive-event-loop.js';
export { Violation } from './shared/violation.js';
export { MILD_NETWORK, type NetworkObserver } from './shared/virtual-network.js';
export { keyOf } from './shared/zxid-key.js';
