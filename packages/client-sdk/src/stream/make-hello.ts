import { toBigint } from '../codec/zxid.js';
import type { PipelineDependencies } from './pipeline-dependencies.js';
import type { Hello } from './session-stream.js';

/**
 * Builds the first message of a stream: the cluster UUID and the minimum zxid that the server must
 * have, and the session to attach.
 *
 * @param attachment - The session's attachment number, if it is already attached.
 */
export function helloOf({ options, histories, seen, session }: PipelineDependencies, attachment?: bigint): Hello {
  const hello = { lastSeenZxid: options.monotonicReads ? toBigint(seen.zxid) : 0n, history: histories.id };
  if (session === undefined) return hello;
  const { id, secret, endsWithConnection } = session;
  return {
    ...hello,
    session: { sessionId: toBigint(id), secret },
    attachment: attachment ?? session.nextAttachment(),
    endsWithConnection,
  };
}
