import { syncBuiltinESMExports } from 'node:module';
import { installFileTimes } from './file-times.js';
import { installGuards } from './escape-guards.js';
import { installKeys } from './seeded-keys.js';
import { installLoad } from './idle-cpu.js';
import { installNodeGlobals } from './node-globals.js';
import { installOutput } from './capture-output.js';
import { installProcessGlobals } from './process-globals.js';
import { installRealValues } from './unsimulated-values.js';
import { installRunnerImports } from './vitest-imports.js';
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
installLoad();
installFileTimes();
installOutput();
installKeys();
installRealValues();
installThreadPool();
installRunnerImports();
installGuards();
syncBuiltinESMExports();
