import type { ServerStatus } from '../api/services/cluster-service.ts';
import type { BackupSender } from '../backup/backup-sender.ts';
import type { Coordination } from '../coordination/coordination.ts';
import type { WatchLag } from '../metrics/watch-lag.ts';
import type { Replica } from '../replica/replica.ts';

/** The layers that hold and serve the data. The client API and the metrics are built on them. */
export interface DataLayers {
  readonly replica: Replica;
  readonly backups: BackupSender;
  readonly coordination: Coordination;
  readonly watchLag: WatchLag;
  readonly status: () => ServerStatus;
}
