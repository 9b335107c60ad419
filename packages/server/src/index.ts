export { createServer, type CreateServerOptions } from './create-server.js';
export type { ApplicationLogger } from './base/logging/application-logger.js';
export type { EmbeddedClientOptions } from './embedded/embedded-clients.js';
export { EXIT_CODES, ServerError, type ServerErrorCode } from './base/errors/server-error.js';
export {
  createProcessLogger,
  silentLogger,
  type LogFields,
  type LogFormat,
  type Logger,
  type LogLevel,
} from './base/logging/logger.js';
export type { ServerOptionsInput } from './options/define-options.js';
export { describeOptions, type OptionDescription } from './options/describe-options.js';
export { loadOptions, type LoadedOptions, type OptionSources } from './options/load-options.js';
export {
  formatAddress,
  parseAddress,
  parseMembers,
  type MemberAddress,
  type Members,
} from './options/parse-member-addresses.js';
export { OptionError, type OptionProblem } from './options/option-error.js';
export { resolveOptions, type ServerOptions } from './options/resolve-options.js';
export { LeaveError } from './replica/leave-cluster.js';
export { restoreServer, type RestoreServerOptions } from './restore-server.js';
export type { RestoreReport, RestoreRequest } from './backup/restore/restore-types.js';
export type { PeerView, ServerStatus } from './api/services/cluster-service.js';
export type { DigestPoint } from './replica/digests/digest-ring.js';
export { addReflection } from './api/services/reflection/reflection-service.js';
export type { Telemetry } from '@zkl/wire';
export { VERSION } from './base/version.js';
export { type StopOptions, ZklServer } from './zkl-server.js';
