import { RecordedEvents, TestCluster } from './peer-cluster.ts';

/**
 * Runs a peer transport in a separate process, for tests that kill a peer. The arguments are its
 * server id, its port (0 for any free port), and the other members as `id:port`. It prints its port
 * once it is listening.
 */
const [id, port, ...others] = process.argv.slice(2);
const cluster = new TestCluster();
const peer = await cluster.add(Number(id), { port: Number(port) });
for (const other of others) {
  const [otherId, otherPort] = other.split(':').map(Number);
  cluster.members.set(otherId ?? 0, { host: '127.0.0.1', port: otherPort ?? 0 });
}
await peer.transport.start(new RecordedEvents());
process.stdout.write(`${peer.port.address.port}\n`);
