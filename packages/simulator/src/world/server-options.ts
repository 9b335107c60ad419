import type { CreateServerOptions } from '@zkl/server/testing';
import { placementOptions } from './members/placement.js';
import type { WorldServer } from './server.js';
import { sharedOptions } from './shared-options.js';
import { toldLog } from './told-log.js';

/** The options with which a server is started next. */
export function optionsOf({ id, slip, placement, around: { settings, trace } }: WorldServer): CreateServerOptions {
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
