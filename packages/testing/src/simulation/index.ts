import { installGuards } from './guards.js';
import { installNodeGlobals } from './node-globals.js';

export type {
  FaultKind,
  Remote,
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
installGuards();
