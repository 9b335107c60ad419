export type { ConnectRequest, Host, HostStatus, Link, LinkEvents, LinkQuery } from './host-interface.js';
export { GLOBAL_RUNTIME } from './runtime.js';
export { FrontEnd } from './front-end.js';
export { DEFAULT_FRONT_END_LIMITS, type FrontEndLimits } from './limits.js';
export type { FrontEndStats } from './stats.js';
export { socketAuthIds } from './socket-auth-ids.js';
export { ImportError } from './import/import-error.js';
export { readZooKeeperData } from './import/read-zookeeper-data.js';
