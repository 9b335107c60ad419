import type { ServerId } from '@zkl/consensus';
import type { LogFields, Logger } from '@zkl/server';
import type { CreateServerOptions } from '@zkl/server/testing';
import type { Trace } from '../shared/trace.ts';
import { placementOptions, type Placement } from './member-options.ts';
import type { WorldServerContext } from './server-context.ts';
import { sharedOptions, type Misconfiguration } from './common-server-options.ts';

interface ConfiguredServer {
  readonly id: number;
  readonly context: Pick<WorldServerContext<never>, 'settings' | 'trace'>;
  readonly operatorError: Misconfiguration | undefined;
  readonly placement: Placement | undefined;
}

/** The options with which a server is started next. */
export function optionsOf(server: ConfiguredServer): CreateServerOptions {
  const { id, operatorError, placement } = server;
  const { settings, trace } = server.context;
  const { servers, members, upgradeDelayMs, heartbeatMs, electionTimeoutMs } = settings;
  return {
    ...(placement
      ? placementOptions(placement, id, servers)
      : { serverId: id, ...sharedOptions(servers, operatorError) }),
    ...(operatorError?.isForced === true && { initialClusterState: 'always' }),
    peerSecret: 'the secret of a simulated cluster',
    requirePolicy: false,
    metrics: false,
    reflection: false,
    zookeeper: { enabled: settings.zookeeper !== undefined },
    logger: traceLogger(trace, id),
    timing: {
      tickMs: 25,
      upgradeDelayMs,
      heartbeatMs,
      electionTimeoutMs,
      leaderGraceMs: settings.plantedBugs.has('cut-off-server-keeps-watches') ? 60_000 : settings.leaderGraceMs,
      minSessionTimeoutMs: 100,
      ...(members && { replaceAfterMs: members.replaceAfterMs }),
      ...(members?.rolling && { shutdownGraceMs: members.rolling.shutdownGraceMs }),
    },
  };
}

/** Writes a server's log to the trace, so that the trace explains why a server does nothing. */
function traceLogger(trace: Trace, id: ServerId): Logger | false {
  if (!trace.isPrinted) return false;
  const line = ({ event, ...facts }: LogFields, message?: string): void =>
    trace.line(id, `logs ${event}: ${message ?? JSON.stringify(facts)}`);
  const logger: Logger = {
    debug: () => undefined,
    info: line,
    warn: line,
    error: line,
    fatal: line,
    child: () => logger,
  };
  return logger;
}
