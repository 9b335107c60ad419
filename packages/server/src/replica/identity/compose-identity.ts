import type { ConsensusNode, LogStore } from '@zkl/consensus';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import type { ServerError } from '../../base/server-error.js';
import type { Logger } from '../../base/logger.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { PeerError } from '../../peer/peer-error.js';
import type { TcpPeerTransport } from '../../peer/tcp-peer-transport.js';
import { ClusterIdentity } from './cluster-identity.js';
import { UuidAssigner, type UuidAssignerDependencies } from './uuid-assigner.js';
import type { IdentityDelays } from './identity-delays.js';
import { LogThrottle } from './log-throttle.js';

/** Which history this server belongs to: who knows it, and who gives it its id. */
export interface HistoryParts {
  readonly keeper: ClusterIdentity;
  readonly namer: UuidAssigner;
  /** To be called before the transport starts. */
  connect(transport: TcpPeerTransport): void;
}

/** Puts these parts together. Node and transport are made after them. */
export function composeIdentity(parts: {
  readonly options: ServerOptions;
  readonly logger: Logger;
  readonly logStore: LogStore;
  readonly state: ZnodeStateMachine;
  readonly node: () => ConsensusNode<Result>;
  readonly transport: () => TcpPeerTransport;
  readonly levelMax: number;
  readonly delays?: IdentityDelays | undefined;
  readonly aroundUuidAssigner?: ((known: UuidAssignerDependencies) => UuidAssignerDependencies) | undefined;
  readonly onEnd: (reason: ServerError) => void;
}): HistoryParts {
  const { levelMax, options, logger, logStore, state, node, transport, onEnd, aroundUuidAssigner } = parts;
  const told = new LogThrottle();
  const keeper = new ClusterIdentity({
    options,
    logger,
    logStore,
    state,
    levelMax,
    delays: parts.delays,
    status: () => (node().isTakingPart ? node().status : undefined),
    remembered: (server) => node().remembered(server),
    forget: (server) => node().forget(server),
    ask: (timeoutMs) => transport().ask(timeoutMs),
    part: (from, why) => transport().part(from, why),
    // Release 0.1 speaks version 1 alone. It takes the id for an empty write and keeps no note of
    // it, so it would have no proof that it belongs here, once that write is purged from its log.
    isNaming: () => transport().speaks(2) && transport().linkedSpeak(2),
    onRestored: (reason) => {
      if (told.isDue(reason)) logger.info({ event: 'waits_for_restored' }, reason);
      // Release 0.1 does not tell its history, and cannot hold a restored one.
      transport().speakFrom(2);
      for (const id of options.members.keys()) transport().part(id, new PeerError('WAITS_FOR_DATA', reason));
    },
    onEnd,
  });
  const known: UuidAssignerDependencies = {
    others: [...options.members.keys()].filter((id) => id !== options.serverId),
    isNamed: () => state.rules.historyId !== undefined,
    knownElsewhere: () => keeper.knownElsewhere,
    peers: () => node().status.peers,
    allSpeak: (version) => transport().allSpeak(version),
    linkedSpeak: (version) => transport().linkedSpeak(version),
    say: (to, word) => transport().say(to, word),
    keep: async (candidate) => void (await keeper.keepCandidate(candidate)),
    onKept: (by, candidate) => keeper.onCandidateKept(by, candidate),
    propose: (operation, done) => node().propose(operation, done),
  };
  const namer = new UuidAssigner(aroundUuidAssigner?.(known) ?? known);
  return {
    keeper,
    namer,
    connect: (made) => {
      made.beforeSnapshot = (theirs) => keeper.beforeSnapshot(theirs);
      made.onWord = (from, word) => {
        if (word.case === 'candidateKept') namer.onKept(from, word.value);
        else if (word.case === 'keepCandidate' && node().status.leader === from) {
          // What an earlier leader said before it stood still may come late, and must not take the
          // place of the later one's.
          void keeper.keepCandidate(word.value).then(
            (isKept) => isKept && made.say(from, { case: 'candidateKept', value: word.value }),
            // The store ends the run itself when its disk fails.
            () => undefined,
          );
        }
      };
    },
  };
}
