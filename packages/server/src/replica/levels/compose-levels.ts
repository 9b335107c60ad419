import { splitOperations, ZXID_ZERO, type ConsensusNode, type LogStore } from '@zkl/consensus';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand, LEVEL_OF_CALLERS, LEVEL_WITHOUT_POLICY } from '@zkl/wire';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { HandshakeHooks } from '../../peer/handshake.js';
import { PeerError } from '../../peer/peer-error.js';
import type { TcpPeerTransport } from '../../peer/tcp-peer-transport.js';
import { missingRoom } from '../../options/message-sizes.js';
import { FeatureLevels } from './feature-levels.js';

/** From this version of the peer protocol on servers tell their levels. */
const VERSION_WITH_LEVELS = 2;

/** Puts the keeper of the level together. Node and transport are made after it. */
export function composeLevels(parts: {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly logStore: LogStore;
  readonly state: ZnodeStateMachine;
  readonly node: () => ConsensusNode<Result>;
  readonly transport: () => TcpPeerTransport;
  readonly levelMax: number;
  readonly isEnforcing: () => boolean;
}): FeatureLevels {
  const { levelMax, options, logger, logStore, state, node, transport } = parts;
  return new FeatureLevels({
    others: [...options.members.keys()].filter((id) => id !== options.serverId).sort((a, b) => a - b),
    levelMax,
    levelWanted: () => (parts.isEnforcing() ? LEVEL_OF_CALLERS : LEVEL_WITHOUT_POLICY),
    delayMs: options.timing.upgradeDelayMs,
    options: options.limits,
    missingRoom: (valueBytes) => missingRoom(valueBytes, options.limits),
    state,
    store: logStore,
    isConnected: (id) => transport().isConnected(id) && transport().versionOf(id) >= VERSION_WITH_LEVELS,
    isOld: (id) => transport().isConnected(id) && transport().versionOf(id) < VERSION_WITH_LEVELS,
    askToPrepare: (id, level) => transport().say(id, { case: 'prepareLevel', value: level }),
    tellPrepared: (id, level) => transport().say(id, { case: 'levelPrepared', value: level }),
    onPrepared: () => transport().speakFrom(VERSION_WITH_LEVELS),
    readBarrier: (done) => node().readBarrier(done),
    propose: (operation, done) => node().propose(operation, () => done()),
    isNew: () => beginsWithName(logStore),
    logger,
  });
}

/** What servers of release 0.1 have begun does not begin with the name of its history. */
async function beginsWithName(logStore: LogStore): Promise<boolean> {
  let after = ZXID_ZERO;
  for (;;) {
    const read = await logStore.read(after, 1);
    const blocks = read.kind === 'blocks' ? read.blocks : [];
    // Blocks without a write only begin an epoch.
    const first = blocks.find(({ payload }) => payload.byteLength > 0);
    const [operation] = first === undefined ? [] : splitOperations(first.payload);
    if (operation !== undefined && operation.byteLength > 0) {
      return decodeCommand(operation)?.command.kind === 'nameHistory';
    }
    const last = blocks.at(-1);
    if (last === undefined) return false;
    after = { epoch: last.epoch, counter: last.firstCounter + last.count - 1 };
  }
}

/** What servers tell each other before there is a link: first whether they belong together, then whether both are prepared. */
export function withLevels(history: HandshakeHooks, levels: FeatureLevels): HandshakeHooks {
  return {
    localInfo: (to, asks) => history.localInfo(to, asks),
    onPeerInfo: (from, theirs, ...how) => {
      const refusal = history.onPeerInfo(from, theirs, ...how);
      if (refusal !== undefined) return refusal;
      const isEmpty = history.localInfo(from, false).empty;
      if (levels.onPeerInfo(from, theirs, isEmpty)) return undefined;
      const words = `the data folder of one of the servers is prepared for level ${Math.max(theirs.levelPrepared, levels.prepared)}, and the other one prepares its own: it is tried again`;
      return new PeerError('NOT_PREPARED', words);
    },
  };
}

/** To be called before the transport starts, behind all else that listens to it. */
export function connectLevels(levels: FeatureLevels, transport: TcpPeerTransport): void {
  const { onWord, beforeSnapshot } = transport;
  transport.onWord = (from, word) => {
    if (word.case === 'prepareLevel') levels.onAsked(from, word.value);
    else if (word.case === 'levelPrepared') levels.onPreparedElsewhere(from, word.value);
    else onWord(from, word);
  };
  transport.beforeSnapshot = async (theirs) => {
    await beforeSnapshot(theirs);
    if (theirs !== undefined) await levels.beforeSnapshot(theirs);
  };
}
