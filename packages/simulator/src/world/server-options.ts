import type { CreateServerOptions } from '@zkl/server/testing';
import { placementOptions, type Placement } from './members/placement.js';
import type { WorldServerSurroundings } from './server-surroundings.js';
import { sharedOptions, type ServerSlip } from './shared-options.js';
import { toldLog } from './told-log.js';

interface ConfiguredServer {
  readonly id: number;
  readonly around: Pick<WorldServerSurroundings<never>, 'settings' | 'trace'>;
  readonly slip: ServerSlip | undefined;
  readonly placement: Placement | undefined;
}

/** The options with which a server is started next. */
export function optionsOf({ id, slip, placement, around: { settings, trace } }: ConfiguredServer): CreateServerOptions {
  const { servers, members, upgradeDelayMs, heartbeatMs, electionTimeoutMs } = settings;
  return {
    ...(placement ? placementOptions(placement, id, servers) : { serverId: id, ...sharedOptions(servers, slip) }),
    peerSecret: 'the secret of a simulated cluster',
    metrics: false,
    reflection: false,
    logger: toldLog(trace, id),
    timing: {
      tickMs: 25,
      upgradeDelayMs,
      heartbeatMs,
      electionTimeoutMs,
      minSessionTimeoutMs: 100,
      ...(members && { replaceAfterMs: members.replaceAfterMs }),
    },
  };
}
