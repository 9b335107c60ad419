import type { Zxid } from '@zkl/wire';
import { toBigint } from '../../../base/zxid.ts';
import type { PipelineDependencies } from './pipeline-dependencies.ts';
import type { Hello } from './session-stream.ts';

/**
 * Builds the first message of a stream: the cluster UUID and the minimum zxid that the server must
 * have, and the session to attach.
 *
 * @param seenHere - The highest zxid that this pipeline has received. The client's other streams
 *   cannot advance it, so it still proves a rollback after they have reconnected.
 * @param attachment - The session's attachment number, if it is already attached.
 */
export function helloOf(
  { options, clusterUuids, seen, session }: PipelineDependencies,
  seenHere: Zxid,
  attachment?: bigint,
): Hello {
  const hello = {
    lastSeenZxid: options.monotonicReads ? toBigint(seen.zxid) : 0n,
    history: clusterUuids.id,
    handlesRollback: true,
  };
  if (session === undefined) return hello;
  const { id, secret, endsWithConnection, reportsWaits = false } = session;
  return {
    ...hello,
    session: { sessionId: toBigint(id), secret, lastSeenZxid: toBigint(seenHere) },
    attachment: attachment ?? session.nextAttachment(),
    endsWithConnection,
    reportsWaits,
    clientName: options.name,
  };
}
