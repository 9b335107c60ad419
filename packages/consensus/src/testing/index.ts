export { peerTransportSuite, type PeerTransportCluster } from './peer-transport-suite.ts';
export { logStoreSuite } from './log-store-suite.ts';
export type { LogStoreData } from './log-store-fixture.ts';
export { BlockMaker, comparableBlock, type ComparableBlock, digest, pattern, sampleMemberList } from './log-samples.ts';
export { Story } from './story.ts';
export { stateMachineSuite } from './state-machine-suite.ts';
