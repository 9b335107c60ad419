import { peerTransportSuite } from '@zkl/consensus/testing';
import { TestCluster } from '../testing/peer-cluster.ts';

peerTransportSuite('TcpPeerTransport', async (ids) => {
  const cluster = await TestCluster.open(ids);
  return {
    transports: new Map([...cluster.peers].map(([id, { transport }]) => [id, transport])),
    supportsMembershipChanges: true,
    disconnect: (a, b) => cluster.disconnect(a, b),
    close: () => cluster.close(),
  };
});
