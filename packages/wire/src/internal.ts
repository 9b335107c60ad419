// Shared by zkl's own packages. Any release may change these exports.
export { COMMAND_KINDS, KINDS_BY_NUMBER, levelToApply, type KindName } from './commands/command-kinds.ts';
export { callGuarded } from './options/call-guarded.ts';
export { isError } from './options/is-error.ts';
export { LOGGERS_HINT, toLoggerAdapter, type LoggerAdapter } from './options/logger-adapter.ts';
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
} from './paths/lock-entries.ts';
export { PING_RECEIVING } from './frames/call-frames.ts';
export {
  createsContainer,
  hasImplicitMarker,
  IMPLICIT_MARKER,
  isImplicitMarker,
} from './commands/implicit-containers.ts';
export {
  LEVEL_OF_CLOCK_STEPS,
  LEVEL_OF_IMPLICIT_CONTAINERS,
  LEVEL_OF_KEPT_QUOTAS,
  LEVEL_OF_LASTING_VALUES,
} from './commands/feature-levels.ts';
export { withoutQuotaMark, withQuotaMark } from './commands/quota-guard-prefix.ts';
export { KIND_CREATE_WITH_CONTAINERS, KIND_KEEPS_QUOTAS, KIND_PUT_WITH_TTL } from './commands/command-layout.ts';
export { SERVER_REMOVED } from './error-codes.ts';
export { misplacedArgument } from './options/misplaced-argument.ts';
export { mayHoldSecret } from './options/address-may-hold-secret.ts';
export { pathHint } from './options/credential-as-path-hint.ts';
export { DEADLOCK_MS, WAIT_REPORT, waitSizeOf } from './wait-reports.ts';
