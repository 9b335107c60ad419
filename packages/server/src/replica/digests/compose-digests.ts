import type { ReplicaCore } from '../replica-core.js';
import { DigestChecker, type DigestCheckerDependencies } from './digest-checker.js';

/** Connects a `DigestChecker` to the transport, whose pings drive it from then on. */
export function composeDigests(
  { logger, membership, node, transport }: ReplicaCore,
  dependencies: Pick<DigestCheckerDependencies, 'ring' | 'memory' | 'onDiverged' | 'resync'>,
): void {
  const checker = new DigestChecker({
    ...dependencies,
    membership,
    logger,
    status: () => node.status,
    understands: (peer) => transport.versionOf(peer) >= 2,
    send: (to, message) => transport.sendDigest(to, message),
    onDurable: (leader, epoch, durable) => node.onDurable(leader, epoch, durable),
  });
  transport.on('ping', () => checker.onPing());
  transport.on('digest', (from, message) => checker.onMessage(from, message));
}
