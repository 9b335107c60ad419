import type { ServerStatus } from '../api/services/cluster-service.js';
import type { BackupSender } from '../backup/backup-sender.js';
import type { Coordination } from '../coordination/coordination.js';
import type { WatchLag } from '../metrics/watch-lag.js';
import type { Replica } from '../replica/replica.js';

/** The layers that hold and serve the data. The client API and the metrics are built on them. */
export interface DataLayers {
  readonly replica: Replica;
  readonly backups: BackupSender;
  readonly coordination: Coordination;
  readonly watchLag: WatchLag;
  readonly status: () => ServerStatus;
}
