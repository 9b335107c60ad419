// Shared by zkl's own packages. Any release may change these exports.
export { COMMAND_KINDS, KINDS_BY_NUMBER, levelToApply, type KindName } from './command-kinds.js';
export { callGuarded } from './call-guarded.js';
export { LOGGERS_HINT, toLogWriter, type LogWriter } from './log-writer.js';
export {
  formatEntryName,
  lockEntryOf,
  nextEntryNumber,
  parseEntryName,
  SEMAPHORE_ENTRY_DATA,
  type EntryName,
} from './lock-entries.js';
export { PING_RECEIVING } from './call-frames.js';
export { createsContainer, hasImplicitMarker, IMPLICIT_MARKER, isImplicitMarker } from './implicit-containers.js';
export {
  LEVEL_OF_CLOCK_STEPS,
  LEVEL_OF_IMPLICIT_CONTAINERS,
  LEVEL_OF_KEPT_QUOTAS,
  LEVEL_OF_LASTING_VALUES,
} from './levels.js';
export { withoutQuotaMark, withQuotaMark } from './keeps-quotas.js';
export { KIND_KEEPS_QUOTAS, KIND_PUT_WITH_TTL } from './command-layout.js';
export { SERVER_REMOVED } from './error-codes.js';
export { misplacedArgument } from './misplaced-argument.js';
export { mayHoldSecret } from './may-hold-secret.js';
export { pathMistake } from './path-mistake.js';
