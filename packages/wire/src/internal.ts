// Shared by zkl's own packages. Any release may change these exports.
export { COMMAND_KINDS, KINDS_BY_NUMBER, levelToApply, type KindName } from './commands/command-kinds.js';
export { callGuarded } from './options/call-guarded.js';
export { LOGGERS_HINT, toLoggerAdapter, type LoggerAdapter } from './options/logger-adapter.js';
export {
  formatEntryName,
  lockEntryOf,
  nextEntryNumber,
  parseEntryName,
  formatSemaphoreNote,
  parseSemaphoreNote,
  SEMAPHORE_ENTRY_DATA,
  SEMAPHORE_NOTE_BYTES_MAX,
  type EntryName,
  type SemaphoreNote,
} from './paths/lock-entries.js';
export { PING_RECEIVING } from './frames/call-frames.js';
export {
  createsContainer,
  hasImplicitMarker,
  IMPLICIT_MARKER,
  isImplicitMarker,
} from './commands/implicit-containers.js';
export {
  LEVEL_OF_CLOCK_STEPS,
  LEVEL_OF_IMPLICIT_CONTAINERS,
  LEVEL_OF_KEPT_QUOTAS,
  LEVEL_OF_LASTING_VALUES,
} from './commands/feature-levels.js';
export { withoutQuotaMark, withQuotaMark } from './commands/quota-guard-prefix.js';
export { KIND_CREATE_WITH_CONTAINERS, KIND_KEEPS_QUOTAS, KIND_PUT_WITH_TTL } from './commands/command-layout.js';
export { SERVER_REMOVED } from './error-codes.js';
export { misplacedArgument } from './options/misplaced-argument.js';
export { mayHoldSecret } from './options/address-may-hold-secret.js';
export { pathHint } from './options/credential-as-path-hint.js';
export { DEADLOCK_MS, WAIT_REPORT, waitSizeOf } from './wait-reports.js';
