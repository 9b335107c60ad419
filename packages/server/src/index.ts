export { createServer, type CreateServerOptions } from './create-server.ts';
export type { ApplicationLogger } from './base/logging/application-logger.ts';
export type { EmbeddedClientOptions } from './embedded/embedded-clients.ts';
export { EXIT_CODES, ServerError, type ServerErrorCode } from './base/errors/server-error.ts';
export {
  createProcessLogger,
  silentLogger,
  type LogFields,
  type LogFormat,
  type Logger,
  type LogLevel,
} from './base/logging/logger.ts';
export type { ServerOptionsInput } from './options/define-options.ts';
export { describeOptions, type OptionDescription } from './options/describe-options.ts';
export { loadOptions, type LoadedOptions, type OptionSources } from './options/load-options.ts';
export {
  formatAddress,
  parseAddress,
  parseMembers,
  type MemberAddress,
  type Members,
} from './options/parse-member-addresses.ts';
export { OptionError, type OptionProblem } from './options/option-error.ts';
export { resolveOptions, type ServerOptions } from './options/resolve-options.ts';
export { LeaveError } from './replica/leave-cluster.ts';
export { restoreServer, type RestoreServerOptions } from './restore-server.ts';
export type { RestoreReport, RestoreRequest } from './backup/restore/restore-types.ts';
export type { PeerView, ServerStatus } from './api/services/cluster-service.ts';
export type { DigestPoint } from './replica/digests/digest-ring.ts';
export { addReflection } from './api/services/reflection/reflection-service.ts';
export type { Telemetry } from '@zkl/wire';
export { VERSION } from './base/version.ts';
export { type StopOptions, ZklServer } from './zkl-server.ts';
