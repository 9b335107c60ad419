import type { ReplicaCore } from '../replica-core.ts';
import { ClusterIdentity } from './cluster-identity.ts';
import type { ClusterIdentityOptions } from './identity-options.ts';
import { UuidAssigner, type UuidAssignerDependencies } from './uuid-assigner.ts';

/** Connects a `ClusterIdentity` to the consensus node and the transport. */
export function composeIdentity(
  core: ReplicaCore,
  dependencies: Pick<
    ClusterIdentityOptions,
    'delays' | 'digests' | 'onConflict' | 'onFatal' | 'restartsAsExisting' | 'resync'
  >,
): ClusterIdentity {
  const { node, transport } = core;
  const identity = new ClusterIdentity({
    ...core,
    ...dependencies,
    status: () => (node.isTakingPart ? node.status : undefined),
  });
  node.onStatus((status) => identity.onStatus(status));
  transport.on('keepCandidate', (from, candidate) => {
    // A delayed message from a former leader must not replace the current leader's candidate.
    if (node.status.leader !== from) return;
    void identity.keepCandidate(candidate).then(
      (isKept) => isKept && transport.sendControl(from, { case: 'candidateKept', value: candidate }),
      // The log store reports its own disk failures, which stop the server.
      () => undefined,
    );
  });
  return identity;
}

/** Connects a `UuidAssigner` to the consensus node and the transport. */
export function composeUuidAssigner(
  { membership, state, node, transport }: ReplicaCore,
  identity: ClusterIdentity,
): UuidAssigner {
  const dependencies: UuidAssignerDependencies = {
    membership,
    hasUuid: () => state.rules.historyId !== undefined,
    knownElsewhere: () => identity.knownElsewhere,
    peers: () => node.status.peers,
    send: (to, message) => transport.sendControl(to, message),
    keep: async (candidate) => void (await identity.keepCandidate(candidate)),
    onKept: (by, candidate) => identity.onCandidateKept(by, candidate),
    propose: (operation, done) => node.propose(operation, done),
  };
  const assigner = new UuidAssigner(dependencies);
  transport.on('candidateKept', (from, candidate) => assigner.onKept(from, candidate));
  return assigner;
}
