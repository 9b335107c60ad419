import type { HandshakeHooks } from '../peer/connection/handshake.ts';
import { PeerError } from '../peer/peer-error.ts';
import type { DigestChecker } from './digests/digest-checker.ts';
import type { TcpPeerTransport } from '../peer/tcp-peer-transport.ts';
import type { ClusterIdentity } from './identity/cluster-identity.ts';
import type { ForeignData } from './identity/foreign-data.ts';
import type { FeatureLevels } from './feature-levels/feature-levels.ts';
import type { DataIncarnations } from './members/data-incarnations.ts';
import type { Protections } from './members/security-downgrade-guard.ts';

interface HandshakeParts {
  readonly identity: ClusterIdentity;
  readonly foreign: ForeignData;
  readonly protections: Protections;
  readonly levels: FeatureLevels;
  readonly digests: DigestChecker;
  readonly incarnations: DataIncarnations;
  readonly transport: Pick<TcpPeerTransport, 'admits'>;
}

/**
 * The replica's part in the peer handshake. Two servers connect only if they belong to the same
 * cluster and their data directories are prepared for the same feature level.
 *
 * The argument is a function because the components are built on the transport that calls them.
 */
export function handshakeHooks(parts: () => HandshakeParts): HandshakeHooks {
  return {
    localInfo: (to, isQuery) => ({
      ...parts().incarnations.localInfo(to, isQuery),
      ...parts().foreign.localInfo,
      protections: parts().protections.own,
    }),
    onPeerInfo: (from, theirs, isOutgoing) => {
      const mismatch = parts().identity.onPeerInfo(from, theirs, isOutgoing);
      const refusal = parts().foreign.onPeerInfo(from, theirs, isOutgoing, mismatch);
      // A server that may not become a peer must not make this one prepare for a feature level.
      if (refusal !== undefined || !parts().transport.admits(from, theirs)) return refusal;
      const replaced = parts().incarnations.onPeerInfo(from, theirs);
      if (replaced !== undefined) return replaced;
      parts().protections.onReport(from, theirs.protections);
      const isEmpty = parts().identity.localInfo(from, false).empty;
      if (parts().levels.onPeerInfo(from, theirs, isEmpty)) return undefined;
      const level = Math.max(theirs.levelPrepared, parts().levels.prepared);
      const message = `one of the two servers is still preparing its data directory for feature level ${level}; the connection will be retried`;
      return new PeerError('NOT_PREPARED', message);
    },
    beforeSnapshot: async (theirs) => {
      await parts().digests.beforeSnapshot();
      await parts().identity.beforeSnapshot(theirs);
      await parts().levels.beforeSnapshot(theirs);
    },
  };
}
