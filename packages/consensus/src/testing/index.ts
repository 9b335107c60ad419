export { peerTransportSuite, type PeerTransportCluster } from './peer-transport-suite.js';
export { logStoreSuite } from './log-store-suite.js';
export type { LogStoreData } from './log-store-fixture.js';
export { BlockMaker, comparableBlock, type ComparableBlock, digest, pattern, sampleMemberList } from './log-samples.js';
export { Story } from './story.js';
export { stateMachineSuite } from './state-machine-suite.js';
