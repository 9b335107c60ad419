import type { FuzzTarget } from './engine/target.ts';
import { authTargets } from './targets/auth.ts';
import { backupTargets } from './targets/backup.ts';
import { clientTargets } from './targets/client.ts';
import { directEndpointTargets } from './targets/direct-endpoint.ts';
import { endpointTargets } from './targets/endpoints.ts';
import { environmentTargets } from './targets/environment.ts';
import { exportFileTargets } from './targets/export-file.ts';
import { hostileServerTargets } from './targets/hostile-server.ts';
import { hostileWebTargets } from './targets/hostile-web.ts';
import { logStoreTargets } from './targets/log-store.ts';
import { memberListTargets } from './targets/member-list.ts';
import { partitionTargets } from './targets/partitions.ts';
import { scheduleTargets } from './targets/schedules.ts';
import { peerTargets } from './targets/peer.ts';
import { peerControlTargets } from './targets/peer-control.ts';
import { stateMachineTargets } from './targets/state-machine.ts';
import { telemetryTargets } from './targets/telemetry.ts';
import { textTargets } from './targets/text.ts';
import { tlsTargets } from './targets/tls.ts';
import { wireTargets } from './targets/wire.ts';
import { zookeeperTargets } from './targets/zookeeper.ts';
import { zookeeperFileTargets } from './targets/zookeeper-files.ts';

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
