import { create } from '@bufbuild/protobuf';
import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import {
  ChangeType as ProtoChangeType,
  WatchResponseSchema,
  WatchScope as ProtoWatchScope,
  type WatchRequest,
  type WatchResponse,
  type WatchService,
} from '@zkl/protocol';
import { toConnectError } from '../rpc/connect-error.js';
import { badArguments, rejected, type Failure } from '../../base/failure.js';
import { eventLoopBudget } from './event-loop-budget.js';
import { openWatch } from '../../coordination/watch/open-watch.js';
import { PROGRESS_INTERVAL_MS } from '../../coordination/watch/progress-interval.js';
import { WatchQueue } from './watch-queue.js';
import { ALL_TYPES, TYPE_BITS, type ChangeType, type WatchScope } from '../../coordination/watch/watch-spec.js';
import type { WatchHub, WatchStart } from '../../coordination/watch/watch-hub.js';
import type { Watcher } from '../../coordination/watch/watcher.js';
import type { UnaryRequests } from './unary-requests.js';
import { pathFailure } from './request-checks.js';
import { zxidFromBigint } from '../../base/zxid-codec.js';

const SCOPES: Readonly<Record<ProtoWatchScope, WatchScope | undefined>> = {
  [ProtoWatchScope.UNSPECIFIED]: undefined,
  [ProtoWatchScope.NODE]: 'node',
  [ProtoWatchScope.CHILDREN]: 'children',
  [ProtoWatchScope.SUBTREE]: 'subtree',
};

const TYPES: Readonly<Record<ProtoChangeType, ChangeType | undefined>> = {
  [ProtoChangeType.UNSPECIFIED]: undefined,
  [ProtoChangeType.CREATED]: 'created',
  [ProtoChangeType.SET]: 'set',
  [ProtoChangeType.DELETED]: 'deleted',
};

/**
 * Implements WatchService: one watch per streaming call, for clients that have no session stream.
 */
export function watchService(unary: UnaryRequests, hub: WatchHub): ServiceImpl<typeof WatchService> {
  return { watch: (request, context) => watch(unary, hub, request, context) };
}

async function* watch(
  unary: UnaryRequests,
  hub: WatchHub,
  request: WatchRequest,
  context: HandlerContext,
): AsyncGenerator<WatchResponse> {
  const queue = new WatchQueue();
  const start = unary.closedToWatch(request.history) ?? watchStartOf(request);
  const onRevoked = (revoked: Watcher, { code }: Failure): void => queue.fail(revoked, code);
  const watcher =
    'code' in start ? start : openWatch(hub, { ...start, sink: queue }, unary.clientOf(context), onRevoked);
  if ('code' in watcher) throw toConnectError(watcher, unary.leaderId);
  const onAbort = (): void => queue.wake();
  context.signal.addEventListener('abort', onAbort, { once: true });
  try {
    yield create(WatchResponseSchema, { header: unary.header(unary.state.appliedZxid) });
    while (!context.signal.aborted) {
      const next = queue.take();
      if (next !== undefined) {
        // Connect encodes the batch separately for each watch, and hundreds of watches may get it
        // at the same moment, so spread that work over event loop iterations.
        await eventLoopBudget.take(next.bytes);
        yield create(WatchResponseSchema, { batch: next.batch });
      } else if (queue.failure !== undefined) {
        throw toConnectError(rejected(queue.failure), unary.leaderId);
      } else {
        hub.onWritable(watcher);
        await queue.whenFilled();
      }
    }
    // Report a server shutdown as an error. If the client has gone instead, the error is discarded.
    context.signal.throwIfAborted();
  } finally {
    context.signal.removeEventListener('abort', onAbort);
    hub.remove(watcher);
  }
}

/**
 * Validates a `WatchRequest` and converts it to the parameters of a watch, or returns the first
 * problem.
 */
export function watchStartOf(request: WatchRequest): Omit<WatchStart, 'sink'> | Failure {
  const scope = SCOPES[request.scope];
  if (scope === undefined) return badArguments('scope must be given.');
  const failure = pathFailure(request.path, false);
  if (failure !== undefined) return failure;
  if (request.types.length > TYPES_MAX) return badArguments(`types may have at most ${TYPES_MAX} items.`);
  const types = typesOf(request.types);
  if (types === undefined) return badArguments('types contains an unknown change type.');
  const progressIntervalMs =
    request.progressIntervalMs === 0 ? PROGRESS_INTERVAL_MS.default : request.progressIntervalMs;
  const { min, max } = PROGRESS_INTERVAL_MS;
  if (progressIntervalMs < min || progressIntervalMs > max) {
    return badArguments(`progress_interval_ms must be 0 or in ${min} .. ${max}.`);
  }
  const { path, withData, withStat, withPreviousData: withPrevious, withSnapshot, fromZxid } = request;
  const from = fromZxid === undefined ? undefined : zxidFromBigint(fromZxid);
  return {
    spec: { scope, path, types, withData, withStat, withPrevious, reportGaps: request.reportGaps },
    id: 0,
    from,
    withSnapshot,
    progressIntervalMs,
  };
}

/** Connect keeps a decoded request for as long as its watch lasts, so the list must be short. */
const TYPES_MAX = 64;

function typesOf(types: readonly ProtoChangeType[]): number | undefined {
  if (types.length === 0) return ALL_TYPES;
  let mask = 0;
  for (const type of types) {
    const name = TYPES[type];
    if (name === undefined) return undefined;
    mask |= TYPE_BITS[name];
  }
  return mask;
}
