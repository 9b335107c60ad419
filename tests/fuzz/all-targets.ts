import type { FuzzTarget } from './engine/target.js';
import { authTargets } from './targets/auth.js';
import { backupTargets } from './targets/backup.js';
import { clientTargets } from './targets/client.js';
import { directEndpointTargets } from './targets/direct-endpoint.js';
import { endpointTargets } from './targets/endpoints.js';
import { environmentTargets } from './targets/environment.js';
import { exportFileTargets } from './targets/export-file.js';
import { hostileServerTargets } from './targets/hostile-server.js';
import { hostileWebTargets } from './targets/hostile-web.js';
import { logStoreTargets } from './targets/log-store.js';
import { memberListTargets } from './targets/member-list.js';
import { partitionTargets } from './targets/partitions.js';
import { scheduleTargets } from './targets/schedules.js';
import { peerTargets } from './targets/peer.js';
import { peerControlTargets } from './targets/peer-control.js';
import { stateMachineTargets } from './targets/state-machine.js';
import { telemetryTargets } from './targets/telemetry.js';
import { textTargets } from './targets/text.js';
import { tlsTargets } from './targets/tls.js';
import { wireTargets } from './targets/wire.js';
import { zookeeperTargets } from './targets/zookeeper.js';
import { zookeeperFileTargets } from './targets/zookeeper-files.js';

/** All fuzz targets. */
export const allTargets: readonly FuzzTarget[] = [
  ...wireTargets,
  ...peerTargets,
  ...peerControlTargets,
  ...logStoreTargets,
  ...memberListTargets,
  ...stateMachineTargets,
  ...backupTargets,
  ...zookeeperTargets,
  ...zookeeperFileTargets,
  ...textTargets,
  ...environmentTargets,
  ...exportFileTargets,
  ...authTargets,
  ...telemetryTargets,
  ...tlsTargets,
  ...clientTargets,
  ...partitionTargets,
  ...scheduleTargets,
  ...hostileServerTargets,
  ...hostileWebTargets,
  ...endpointTargets,
  ...directEndpointTargets,
];
