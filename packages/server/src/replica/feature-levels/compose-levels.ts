import { limitsToRaise } from '../../options/message-sizes.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { FeatureLevels } from './feature-levels.ts';

/** Connects `FeatureLevels` to the consensus node and the transport. */
export function composeLevels(
  { options, logger, logStore, membership, state, levelMax, node, transport }: ReplicaCore,
  onFatal: (error: Error) => void,
): FeatureLevels {
  const levels = new FeatureLevels({
    membership,
    levelMax,
    delayMs: options.timing.upgradeDelayMs,
    options: options.limits,
    limitsToRaise: (valueBytes) => limitsToRaise(valueBytes, options.limits),
    state,
    store: logStore,
    isConnected: (id) => transport.isConnected(id),
    hasRecovering: () =>
      membership.peers.some(
        (id) => transport.isConnected(id) && !node.status.peers.some((peer) => peer.id === id && peer.counts),
      ),
    sendPrepare: (id, level) => transport.sendControl(id, { case: 'prepareLevel', value: level }),
    sendPrepared: (id, level) => transport.sendControl(id, { case: 'levelPrepared', value: level }),
    readBarrier: (done) => node.readBarrier(done),
    propose: (operation, done) => node.propose(operation, () => done()),
    onFatal,
    logger,
  });
  transport.on('prepareLevel', (from, level) => levels.onAsked(from, level));
  transport.on('levelPrepared', (from, level) => levels.onPreparedElsewhere(from, level));
  return levels;
}
