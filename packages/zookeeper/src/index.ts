export type { ConnectRequest, Host, HostStatus, Link, LinkEvents, LinkQuery } from './host-interface.ts';
export { GLOBAL_RUNTIME } from './runtime.ts';
export { FrontEnd } from './front-end.ts';
export { DEFAULT_FRONT_END_LIMITS, type FrontEndLimits } from './limits.ts';
export type { FrontEndStats } from './stats.ts';
export { socketAuthIds } from './socket-auth-ids.ts';
export { ImportError } from './import/import-error.ts';
export { readZooKeeperData } from './import/read-zookeeper-data.ts';
