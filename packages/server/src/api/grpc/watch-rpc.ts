import { create, toBinary } from '@bufbuild/protobuf';
import { WatchRequestSchema, WatchResponseSchema } from '@zkl/protocol';
import type { Permit } from '../../security/auth/permit.ts';
import { rejected } from '../../base/errors/request-failure.ts';
import type { UnaryRequests } from '../services/unary-requests.ts';
import { watchStartOf } from '../services/watch-request.ts';
import { openWatch } from '../../coordination/watch/open-watch.ts';
import type { SessionStreamDependencies } from '../../coordination/stream/stream-dependencies.ts';
import type { Watcher } from '../../coordination/watch/watcher.ts';
import { frameOf } from './grpc-body.ts';
import { tryDecodeRequest } from '../rpc/request-decoding-limits.ts';
import type { RpcStream } from '../rpc/rpc-stream.ts';
import { WatchCallOutput } from './watch-call-output.ts';

/** How long the server waits for the request message of a new Watch call. */
const REQUEST_WAIT_MS = 10_000;

/** The gRPC specification prescribes UNIMPLEMENTED for a wrong number of messages. */
const NOT_ONE_REQUEST = rejected('UNIMPLEMENTED', {
  message: 'A Watch call must have exactly one request message.',
  hint: 'Start a separate call for each watch.',
});

/** Serves `WatchService.Watch`: one watch per call, for clients that have no session stream. */
export function serveWatch(
  rpc: RpcStream,
  unary: UnaryRequests,
  { hub, delivery, view }: Pick<SessionStreamDependencies, 'hub' | 'delivery' | 'view'>,
  shutdown: AbortSignal,
  permit: Permit | undefined,
): void {
  let watcher: Watcher | undefined;
  const onWritable = (): void => {
    if (watcher !== undefined) hub.onWritable(watcher);
  };
  const sink = new WatchCallOutput(rpc, delivery, {
    onWritable,
    leaderId: () => unary.leaderId,
    pacesWriters: () => view.role === 'leading',
  });
  const onShutdown = (): void => sink.end(rejected('SHUTTING_DOWN'));
  shutdown.addEventListener('abort', onShutdown, { once: true });
  const timer = setTimeout(() => sink.end(rejected('REQUEST_TIMEOUT')), REQUEST_WAIT_MS);
  rpc.open({
    onMessage: (bytes) => {
      clearTimeout(timer);
      if (watcher !== undefined) return sink.end(NOT_ONE_REQUEST);
      const request = tryDecodeRequest(WatchRequestSchema, bytes);
      if (request === undefined) return sink.end(rejected('MARSHALLING_ERROR'));
      const start = unary.closedToWatch(request.history) ?? watchStartOf(request);
      if ('code' in start) return sink.end(start);
      const client = { permit, owner: unary.owners.of(permit, rpc.remoteAddress) };
      const opened = openWatch(hub, { ...start, sink }, client, (_watcher, failure) => sink.end(failure));
      if ('code' in opened) return sink.end(opened);
      watcher = opened;
      const header = unary.header(unary.state.appliedZxid);
      rpc.send(frameOf(toBinary(WatchResponseSchema, create(WatchResponseSchema, { header }))));
      return undefined;
    },
    onEnd: () => {
      if (watcher === undefined) sink.end(NOT_ONE_REQUEST);
    },
    onWritable,
    onClose: () => {
      clearTimeout(timer);
      shutdown.removeEventListener('abort', onShutdown);
      if (watcher !== undefined) hub.remove(watcher);
    },
  });
}
