import { splitOperations, ZXID_ZERO, type LogStore } from '@zkl/consensus';
import { decodeCommand, LEVEL_OF_CALLERS, LEVEL_WITHOUT_POLICY } from '@zkl/wire';
import { limitsToRaise } from '../../options/message-sizes.js';
import { levelInUuid } from '../identity/ids.js';
import type { ReplicaCore } from '../replica-core.js';
import { FeatureLevels } from './feature-levels.js';

/** The highest feature level of release 0.2, the only one whose UUIDs do not contain a level. */
const LEVEL_MAX_OF_0_2 = 2;

/**
 * Connects `FeatureLevels` to the consensus node and the transport.
 *
 * @param isEnforcing - Whether an access policy is enforced, which needs a higher feature level.
 */
export function composeLevels(
  { options, logger, logStore, membership, state, levelMax, node, transport }: ReplicaCore,
  isEnforcing: () => boolean,
  onFatal: (error: Error) => void,
): FeatureLevels {
  const levels = new FeatureLevels({
    membership,
    levelMax,
    levelWanted: () => (isEnforcing() ? LEVEL_OF_CALLERS : LEVEL_WITHOUT_POLICY),
    zookeeperEnabled: options.zookeeper.enabled,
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
    bootstrapLevel: () => bootstrapLevelOf(state.rules.historyId, logStore),
    onFatal,
    logger,
  });
  transport.on('prepareLevel', (from, level) => levels.onAsked(from, level));
  transport.on('levelPrepared', (from, level) => levels.onPreparedElsewhere(from, level));
  return levels;
}

/**
 * The highest feature level of the release that bootstrapped the cluster, or 0 if nothing shows it.
 * Release 0.2 is recognized by a log whose first write assigns the UUID. Undefined if no write is
 * on this disk yet: followers can commit the first write before the leader has stored it.
 */
export async function bootstrapLevelOf(
  uuid: Uint8Array | undefined,
  logStore: Pick<LogStore, 'read'>,
): Promise<number | undefined> {
  const level = uuid === undefined ? undefined : levelInUuid(uuid);
  if (level !== undefined) return level;
  let after = ZXID_ZERO;
  for (;;) {
    const read = await logStore.read(after, 1);
    if (read.kind !== 'blocks') return 0;
    const { blocks } = read;
    // Skip blocks without a write, which only mark the start of an epoch.
    const first = blocks.find(({ payload }) => payload.byteLength > 0);
    const [operation] = first === undefined ? [] : splitOperations(first.payload);
    if (operation !== undefined && operation.byteLength > 0) {
      return decodeCommand(operation)?.command.kind === 'nameHistory' ? LEVEL_MAX_OF_0_2 : 0;
    }
    const last = blocks.at(-1);
    if (last === undefined) return undefined;
    after = { epoch: last.epoch, counter: last.firstCounter + last.count - 1 };
  }
}
