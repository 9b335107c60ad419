import { silentLogger } from '../base/logging/logger.ts';
import type { CreateServerOptions } from '../create-server.ts';
import { resolveOptions } from '../options/resolve-options.ts';
import type { ServerDependencies } from '../compose/server-dependencies.ts';
import { ZklServer } from '../zkl-server.ts';
import { adaptLogger } from '../base/logging/application-logger.ts';
import { LocalServer } from '../lifecycle/local-server.ts';

export type { CreateServerOptions } from '../create-server.ts';
export { refusalOf, type CallAnswer, type RpcCalls } from '../api/rpc/rpc-call-dispatch.ts';
export type { RpcStream, RpcStreamEvents } from '../api/rpc/rpc-stream.ts';
export type { ServerBounds } from '../coordination/internal-tuning-limits.ts';
export type { ServerOptions } from '../options/resolve-options.ts';
export type { OtherListener } from '../api/port/shared-port.ts';
export type { ServerStatus } from '../api/services/cluster-service.ts';
export type { ServerDependencies } from '../compose/server-dependencies.ts';
export { PEER_LIMITS } from '../peer/peer-limits.ts';
export { bootstrapRestoredData } from '../backup/restore/bootstrap-restored-data.ts';
export { resolveOptions };
export { hasClockGrown, restoreEpoch } from '../backup/restore/restore-epoch.ts';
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
  return ZklServer.of(await LocalServer.start(dependencies.settle?.(settled) ?? settled, chosen, dependencies));
}
