import { syncBuiltinESMExports } from 'node:module';
import { installGuards } from './guards.js';
import { installNodeGlobals } from './node-globals.js';
import { installProcessGlobals } from './process-globals.js';
import { installThreadPool } from './thread-pool.js';

export type {
  FaultKind,
  PostgresPool,
  Remote,
  RunOptions,
  Scenario,
  SimulatedProcess,
  SimulateOptions,
  SimulateResult,
  Simulation,
} from './api.js';
export { simulate } from './simulate.js';

// At import, because CommonJS modules that are loaded later keep references to the functions.
// Outside a simulation each replacement calls the original.
installNodeGlobals();
installProcessGlobals();
installThreadPool();
installGuards();
syncBuiltinESMExports();
