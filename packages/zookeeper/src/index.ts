export type {
  AttachedSession,
  ClientSocket,
  ConnectRequest,
  Host,
  HostLogger,
  HostStatus,
  Link,
  LinkEvents,
  LinkQuery,
  PartialFrame,
} from './host.js';
export { GLOBAL_RUNTIME, type Runtime } from './runtime.js';
export { FrontEnd, SIGNATURES } from './front-end.js';
export { DEFAULT_FRONT_END_LIMITS, type FrontEndLimits } from './limits.js';
export type { FrontEndStats } from './stats.js';
export { socketAuthIds } from './socket-auth-ids.js';
export { ImportError, type ImportErrorCode } from './import/import-error.js';
export { readZooKeeperData, type ReadOptions, type ZooKeeperData } from './import/read-zookeeper-data.js';
