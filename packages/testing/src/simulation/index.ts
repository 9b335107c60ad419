import { syncBuiltinESMExports } from 'node:module';
import { installFileTimes } from './file-times.js';
import { installGuards } from './real-io-guards.js';
import { installKeys } from './seeded-keys.js';
import { installLoad } from './fake-idle-cpu.js';
import { installNodeGlobals } from './node-globals.js';
import { installOutput } from './capture-output.js';
import { installProcessGlobals } from './process-globals.js';
import { installRealValues } from './unsimulated-values.js';
import { installRunnerImports } from './vitest-imports.js';
import { installThreadPool } from './thread-pool-waits.js';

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
} from './public-types.js';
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
