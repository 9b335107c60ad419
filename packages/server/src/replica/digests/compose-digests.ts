import type { ConsensusNode } from '@zkl/consensus';
import type { ResyncOptions } from '../resync.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { TcpPeerTransport } from '../../peer/tcp-peer-transport.js';
import type { ClusterView } from '../cluster-view.js';
import type { DigestRing } from './digest-ring.js';
import { DigestChecker, type StateMemory } from './digest-checker.js';

/** Finds states that parted; see `DigestChecker`. */
export function composeDigests(parts: {
  options: ServerOptions;
  logger: Logger;
  events: { readonly stateMemory: StateMemory; readonly resync: (options: ResyncOptions) => void };
  node: Pick<ConsensusNode<unknown>, 'status' | 'onDurable'>;
  transport: TcpPeerTransport;
  view: ClusterView;
  ring: DigestRing;
}): void {
  const { options, logger, events, node, transport, view, ring } = parts;
  const marks = new DigestChecker({
    id: options.serverId,
    members: new Set(options.members.keys()),
    ring,
    memory: events.stateMemory,
    logger,
    status: () => node.status,
    understands: (peer) => transport.versionOf(peer) >= 2,
    tell: (to, word) => transport.tellState(to, word),
    onDurable: (leader, epoch, durable) => node.onDurable(leader, epoch, durable),
    onDiverged: (epoch) => view.diverge(epoch),
    resync: events.resync,
  });
  transport.onPing = () => marks.onPing();
  transport.onStateWord = (from, word) => marks.onWord(from, word);
}
