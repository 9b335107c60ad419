import { syncBuiltinESMExports } from 'node:module';
import { installFileTimes } from './file-times.ts';
import { installGuards } from './real-io-guards.ts';
import { installKeys } from './seeded-keys.ts';
import { installLoad } from './fake-idle-cpu.ts';
import { installNodeGlobals } from './node-globals.ts';
import { installOutput } from './capture-output.ts';
import { installProcessGlobals } from './process-globals.ts';
import { installRealValues } from './unsimulated-values.ts';
import { installRunnerImports } from './vitest-imports.ts';
import { installThreadPool } from './thread-pool-waits.ts';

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
} from './public-types.ts';
export { simulate } from './simulate.ts';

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
