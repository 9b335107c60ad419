/** The process of one server: `server.ts DIRECTORY ID PORT PORT PORT`. */
import { ConsensusNode, systemClock } from '@zkl/consensus';
import { openDataFolder } from '@zkl/log-store';
import { Ledger } from './ledger.ts';
import { TcpTransport } from './transport.ts';

const [directory = '', ...numbers] = process.argv.slice(2);
const [id = 0, ...ports] = numbers.map(Number);

const node = new ConsensusNode({
  id,
  voters: [1, 2, 3],
  stateMachine: new Ledger(),
  logStore: await openDataFolder(directory, { clusterId: 'ledger', serverId: id }),
  transport: new TcpTransport(id, ports),
  clock: systemClock,
  random: Math.random,
  onFatal: (error) => {
    console.error(error);
    process.exit(1);
  },
});
await node.start();
await node.waitForLeader();

process.on('message', (payment: string) => node.propose(Buffer.from(payment), (outcome) => process.send?.(outcome)));
process.on('disconnect', () => process.exit());
process.send?.('ready');
