export { TestClusterError, type TestClusterErrorCode } from './errors.js';
export { startTestCluster, TestCluster, type TestClusterOptions } from './test-cluster.js';
export { TestServer, type TestServerState } from './test-server.js';
