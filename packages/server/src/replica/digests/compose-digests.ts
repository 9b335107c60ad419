import { create } from '@bufbuild/protobuf';
import { peerV1 } from '@zkl/protocol';
import { statePointFromMessage, statePointToMessage } from '../../peer/messages/digest-codec.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { DigestChecker, type DigestCheckerDependencies } from './digest-checker.ts';

/** Connects a `DigestChecker` to the transport. The caller drives it with `onPing`. */
export function composeDigests(
  { logger, membership, node, transport }: ReplicaCore,
  dependencies: Pick<DigestCheckerDependencies, 'ring' | 'witness' | 'memory' | 'onDiverged' | 'resync'>,
): DigestChecker {
  const checker = new DigestChecker({
    ...dependencies,
    membership,
    logger,
    status: () => node.status,
    send: (to, message) => transport.sendDigest(to, message),
    sendReport: (to, point, witness) => {
      const value = create(peerV1.DigestReportSchema, { state: statePointToMessage(point), witness });
      transport.sendControl(to, { case: 'digestReport', value });
    },
    sendConfirmed: (to, point) =>
      transport.sendControl(to, { case: 'digestConfirmed', value: statePointToMessage(point) }),
    onDurable: (leader, epoch, durable) => node.onDurable(leader, epoch, durable),
  });
  transport.on('digest', (from, message) => checker.onMessage(from, message));
  transport.on('digestReport', (from, { state, witness }) => {
    if (state !== undefined) checker.onReport(from, statePointFromMessage(state), witness);
  });
  transport.on('digestConfirmed', (from, state) => checker.onConfirmed(from, statePointFromMessage(state)));
  return checker;
}
