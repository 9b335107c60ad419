export { TestClusterError, type TestClusterErrorCode } from './errors.ts';
export { startTestCluster, TestCluster, type TestClusterOptions } from './test-cluster.ts';
export { TestServer, type TestServerState } from './test-server.ts';
