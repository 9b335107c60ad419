import type { Zxid } from '@zkl/consensus';
import type { Logger } from '../../base/logging/logger.ts';
import type { Replica } from '../../replica/replica.ts';
import { SessionEndings, type Propose } from '../session/stepwise-session-close.ts';
import { DataLimit } from './data-limit.ts';
import { JoinBatcher } from './join-batcher.ts';
import { ProposalGate } from './proposal-gate.ts';

/** What the stages need beside the replica. */
export interface LeaderStagesDependencies {
  readonly logger: Logger;
  readonly isLeading: () => boolean;
  /** Called when a session begins to end in steps. */
  readonly onEnding: (session: Zxid) => void;
  readonly ephemeralsTogetherMax: number;
  readonly joinWaitMs: number | undefined;
  /** Measures the time until the commit. Undefined when metrics are off. */
  readonly measures: { timingCommits(propose: Propose): Propose } | undefined;
}

/** The stages between a write's arrival on the leader and the consensus node, in their order. */
export interface LeaderStages {
  /** Clients' writes enter here. It consults the next two. */
  readonly gate: ProposalGate;
  /** Holds the writes of a session that ends in steps. */
  readonly endings: SessionEndings;
  /** Decides whether a write fits in memory, must wait for pending writes, or is refused. */
  readonly dataLimit: DataLimit;
  /** The leader's own writes enter here, so that all proposals keep their order. */
  readonly joins: JoinBatcher;
}

/**
 * Connects the stages. Each passes a write to the one above it, so a client's write goes from the
 * last statement to the first: gate, session endings, data limit, join batcher, consensus node.
 */
export function leaderStages(replica: Replica, dependencies: LeaderStagesDependencies): LeaderStages {
  const { state, node, levels } = replica;
  const { logger, isLeading, onEnding, measures } = dependencies;
  const toNode: Propose = (operation, done) => node.propose(operation, levels.whilePending(operation, done));
  const joins = new JoinBatcher(state, node, measures?.timingCommits(toNode) ?? toNode, dependencies.joinWaitMs);
  const dataLimit = new DataLimit({
    state,
    pendingBytes: () => node.pendingBytes,
    ownMax: replica.dataBytesMax,
    isVoter: (id) => replica.membership.voters.includes(id),
    logger,
  });
  const endings = new SessionEndings({
    state,
    propose: joins.propose,
    onEnding,
    togetherMax: dependencies.ephemeralsTogetherMax,
  });
  const gate = new ProposalGate({
    propose: joins.propose,
    endings,
    dataLimit,
    isLeading,
    isLoading: replica.digested.isLoading,
    levelGate: replica.levelGate,
    awaitsImplicitContainers: replica.awaitsImplicitContainers,
    isCaughtUp: () => {
      const { role, caughtUp } = node.status;
      return role === 'leading' && caughtUp;
    },
  });
  return { gate, endings, dataLimit, joins };
}
