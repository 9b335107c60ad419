import { ChangeType as ProtoChangeType, WatchScope as ProtoWatchScope, type WatchRequest } from '@zkl/protocol';
import type { WatchScope, ChangeType } from '@zkl/wire';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';
import { PROGRESS_INTERVAL_MS } from '../../coordination/watch/progress-interval.ts';
import { ALL_TYPES, TYPE_BITS } from '../../coordination/watch/watch-spec.ts';
import type { WatchStart } from '../../coordination/watch/watch-hub.ts';
import { pathFailure } from './request-checks.ts';
import { zxidFromBigint } from '../../base/zxid-codec.ts';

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
