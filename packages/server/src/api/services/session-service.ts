import { create } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import {
  CloseResponseSchema,
  KeepAliveResponseSchema,
  OpenResponseSchema,
  type OpenRequest,
  type SessionService,
} from '@zkl/protocol';
import { SECRET_HASH_BYTES, type Command } from '@zkl/wire';
import { badArguments, rejected, type Failure } from '../../base/errors/request-failure.ts';
import type { SessionToucher } from '../../coordination/session/heartbeat-forwarder.ts';
import type { UnaryRequests } from './unary-requests.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';

/** Implements SessionService's unary methods: Open, KeepAlive and Close. */
export function sessionService(
  unary: UnaryRequests,
  toucher: SessionToucher,
): Pick<ServiceImpl<typeof SessionService>, 'open' | 'keepAlive' | 'close'> {
  return {
    open: (request, context) =>
      unary.write(context, openCommand(request), request.writeId, (result, header) =>
        result.kind === 'sessionOpened'
          ? create(OpenResponseSchema, { header, sessionId: zxidToBigint(result.session), timeoutMs: result.timeoutMs })
          : undefined,
      ),
    keepAlive: (request, context) =>
      unary.withSession(context, request, (id, timeoutMs, done) =>
        toucher.touch({ session: id, attachment: 0 }, 0, (outcome) => {
          if (outcome === 'alive') done(undefined, (header) => create(KeepAliveResponseSchema, { header, timeoutMs }));
          else done(rejected(outcome === 'overloaded' ? 'THROTTLED' : 'SESSION_EXPIRED'));
        }),
      ),
    close: ({ session, writeId }, context) =>
      unary.write(
        context,
        session === undefined ? badArguments('session must be given.') : { kind: 'sessionClose' },
        writeId,
        (result, header) =>
          result.kind === 'sessionClosed'
            ? create(CloseResponseSchema, { header, deleted: result.deleted })
            : undefined,
        session,
      ),
  };
}

function openCommand({ timeoutMs, secretHash }: OpenRequest): Command | Failure {
  if (secretHash.byteLength !== SECRET_HASH_BYTES) {
    return badArguments(`secret_hash must have ${SECRET_HASH_BYTES} bytes: the SHA-256 hash of the session secret.`);
  }
  return { kind: 'sessionOpen', timeoutMs, secretHash };
}
