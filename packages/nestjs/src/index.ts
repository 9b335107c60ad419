export { InjectClient, ZKL_CLIENT } from './client.js';
export { ClusterHealth, type ClusterHealthResult } from './health.js';
export { currentLock } from './locked-calls.js';
export { Locked } from './locked.js';
export { ZklModule } from './module.js';
export { OnlyOne } from './only-one.js';
export type { ZklModuleOptions } from './options.js';
export { WhileLeading } from './while-leading.js';
