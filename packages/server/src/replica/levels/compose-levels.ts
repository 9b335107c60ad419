import { splitOperations, ZXID_ZERO, type LogStore } from '@zkl/consensus';
import { decodeCommand, LEVEL_OF_CALLERS, LEVEL_WITHOUT_POLICY } from '@zkl/wire';
import { limitsToRaise } from '../../options/message-sizes.js';
import type { ReplicaCore } from '../replica-core.js';
import { FeatureLevels } from './feature-levels.js';

/** The first peer protocol version in which servers report their feature levels. */
const VERSION_WITH_LEVELS = 2;

/**
 * Connects `FeatureLevels` to the consensus node and the transport.
 *
 * @param isEnforcing - Whether an access policy is enforced, which needs a higher feature level.
 */
export function composeLevels(
  { options, logger, logStore, membership, state, levelMax, node, transport }: ReplicaCore,
  isEnforcing: () => boolean,
): FeatureLevels {
  const levels = new FeatureLevels({
    membership,
    levelMax,
    levelWanted: () => (isEnforcing() ? LEVEL_OF_CALLERS : LEVEL_WITHOUT_POLICY),
    delayMs: options.timing.upgradeDelayMs,
    options: options.limits,
    limitsToRaise: (valueBytes) => limitsToRaise(valueBytes, options.limits),
    state,
    store: logStore,
    isConnected: (id) => transport.isConnected(id) && transport.versionOf(id) >= VERSION_WITH_LEVELS,
    isOld: (id) => transport.isConnected(id) && transport.versionOf(id) < VERSION_WITH_LEVELS,
    sendPrepare: (id, level) => transport.sendControl(id, { case: 'prepareLevel', value: level }),
    sendPrepared: (id, level) => transport.sendControl(id, { case: 'levelPrepared', value: level }),
    onPrepared: () => transport.speakFrom(VERSION_WITH_LEVELS),
    readBarrier: (done) => node.readBarrier(done),
    propose: (operation, done) => node.propose(operation, () => done()),
    isNew: () => startsWithUuid(logStore),
    logger,
  });
  transport.on('prepareLevel', (from, level) => levels.onAsked(from, level));
  transport.on('levelPrepared', (from, level) => levels.onPreparedElsewhere(from, level));
  return levels;
}

/**
 * Whether the log's first write assigns the cluster UUID, which shows that release 0.1 did not
 * bootstrap this cluster. Undefined if no write is on this disk yet: followers can commit the first
 * write before the leader has stored it.
 */
export async function startsWithUuid(logStore: Pick<LogStore, 'read'>): Promise<boolean | undefined> {
  let after = ZXID_ZERO;
  for (;;) {
    const read = await logStore.read(after, 1);
    if (read.kind !== 'blocks') return false;
    const { blocks } = read;
    // Skip blocks without a write, which only mark the start of an epoch.
    const first = blocks.find(({ payload }) => payload.byteLength > 0);
    const [operation] = first === undefined ? [] : splitOperations(first.payload);
    if (operation !== undefined && operation.byteLength > 0) {
      return decodeCommand(operation)?.command.kind === 'nameHistory';
    }
    const last = blocks.at(-1);
    if (last === undefined) return undefined;
    after = { epoch: last.epoch, counter: last.firstCounter + last.count - 1 };
  }
}
