import { silentLogger } from '../base/logging/logger.js';
import type { CreateServerOptions } from '../create-server.js';
import { resolveOptions } from '../options/resolve-options.js';
import type { ServerDependencies } from '../compose/server-dependencies.js';
import { ZklServer } from '../zkl-server.js';
import { adaptLogger } from '../base/logging/application-logger.js';

export type { CreateServerOptions } from '../create-server.js';
export { refusalOf, type CallAnswer, type RpcCalls } from '../api/rpc/rpc-call-dispatch.js';
export type { RpcStream, RpcStreamEvents } from '../api/rpc/rpc-stream.js';
export type { ServerBounds } from '../coordination/internal-tuning-limits.js';
export type { ServerOptions } from '../options/resolve-options.js';
export type { OtherListener } from '../api/port/shared-port.js';
export type { ServerStatus } from '../api/services/cluster-service.js';
export type { ServerDependencies } from '../compose/server-dependencies.js';
export { PEER_LIMITS } from '../peer/peer-limits.js';
export { bootstrapRestoredData } from '../backup/restore/bootstrap-restored-data.js';
export { resolveOptions };
export { hasClockGrown, restoreEpoch } from '../backup/restore/restore-epoch.js';
export { ZklServer };

/**
 * Like `createServer`, but with a replaceable clock, disk and network. `@zkl/testing` is built on
 * it. This function is not a stable API and may change in any release. It logs nothing unless it is
 * given a logger.
 */
export async function createServerIn(
  dependencies: ServerDependencies,
  options: CreateServerOptions,
): Promise<ZklServer> {
  const { logger, ...input } = options;
  const chosen = logger === undefined || logger === false ? silentLogger : adaptLogger(logger);
  const settled = resolveOptions(input);
  return ZklServer.start(dependencies.settle?.(settled) ?? settled, chosen, dependencies);
}
