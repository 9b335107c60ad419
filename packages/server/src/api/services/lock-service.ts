import { create } from '@bufbuild/protobuf';
import type { HandlerContext, ServiceImpl } from '@connectrpc/connect';
import {
  AcquireResponseSchema,
  ReleaseResponseSchema,
  RenewResponseSchema,
  type AcquireRequest,
  type LockService,
  type ResponseHeader,
} from '@zkl/protocol';
import { ERROR_CODES, isValidPath } from '@zkl/wire';
import { badArguments, type Failure } from '../../base/errors/request-failure.ts';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import { Acquisition } from '../../coordination/lock-service/acquisition.ts';
import { formatLease, parseLease, type Lease } from '../../coordination/lock-service/lease.ts';
import { failIf, LockCall, LockError, type LockDependencies } from '../../coordination/lock-service/lock-call.ts';
import { entryPrefixOf } from '../../coordination/lock-service/repeated-acquire.ts';
import { LeasePriority, release, renew } from '../../coordination/lock-service/renew-and-release.ts';
import { pathFailure, valueFailure } from './request-checks.ts';
import type { UnaryRequests } from './unary-requests.ts';

/** An id is as secret as its lease, so it must be long enough to be random. */
const ID_CHARS = { min: 22, max: 128 };
/** A server keeps each waiter's data in memory, and sends the holder's to all of them. */
const DATA_BYTES_MAX = 4_096;

/** Implements LockService. */
export function lockService(unary: UnaryRequests, dependencies: LockDependencies): ServiceImpl<typeof LockService> {
  const header = (): ResponseHeader => unary.header(unary.state.appliedZxid);
  const priority = new LeasePriority();

  function serve<T>(context: HandlerContext, waitMs: number, run: (call: LockCall) => Promise<T>): Promise<T> {
    const timeoutMs = Math.min(context.timeoutMs() ?? Infinity, waitMs + dependencies.requestTimeoutMs);
    const call = new LockCall(dependencies, context.method.name, () => unary.clientOf(context), timeoutMs);
    return new Promise((resolve, reject) => {
      const response = unary.call<T>(context, undefined, (end) => {
        run(call).then(
          (reply) => end(undefined, reply),
          (error: Error) => (error instanceof LockError ? end(repeatable(error.failure)) : reject(error)),
        );
        return () => call.cancel();
      });
      response.then(resolve, reject);
    });
  }

  return {
    acquire: (request, context) =>
      serve(context, request.waitMs, async (call) => {
        failIf(acquireFailure(request, call.client.permit?.callerName ?? '', dependencies));
        const outcome = await new Acquisition(call, request).run();
        if (outcome.lease) dependencies.attachments.clients.onLease(outcome.lease.session);
        const common = {
          header: header(),
          acquired: outcome.acquired,
          lease: outcome.lease ? formatLease(outcome.lease) : '',
        };
        if (outcome.acquired) {
          const { token, validMs } = outcome;
          return create(AcquireResponseSchema, { ...common, token: zxidToBigint(token), validMs });
        }
        const { holder } = outcome;
        return create(AcquireResponseSchema, {
          ...common,
          ...(holder && { holder: { token: zxidToBigint(holder.token), data: holder.data } }),
        });
      }),
    renew: (request, context) =>
      serve(context, 0, async (call) => {
        const { token, validMs } = await priority.run(call, leaseOf(request), renew);
        return create(RenewResponseSchema, { header: header(), token: zxidToBigint(token), validMs });
      }),
    release: (request, context) =>
      serve(context, 0, async (call) => {
        await priority.run(call, leaseOf(request), release);
        return create(ReleaseResponseSchema, { header: header() });
      }),
  };
}

function acquireFailure(
  { path, id, ttlMs, data }: AcquireRequest,
  caller: string,
  { limits, state }: LockDependencies,
): Failure | undefined {
  const { minSessionTimeoutMs: min, maxSessionTimeoutMs: max } = limits;
  if (!isValidPath(path, false)) return pathFailure(path, false);
  if (path === '/') return badArguments('The root cannot be a lock. Use a path such as /locks/report.');
  if (id.length < ID_CHARS.min || id.length > ID_CHARS.max)
    return badArguments(
      `id must have ${ID_CHARS.min} to ${ID_CHARS.max} characters. Use a new random UUID for each acquisition.`,
    );
  if (path.includes(id) || Buffer.from(data).includes(id))
    return badArguments('id must not appear in path or data, where others could read it and take over the lease.');
  if (ttlMs < min || ttlMs > max)
    return badArguments(
      `ttl_ms is ${ttlMs}, but this server grants ${min} to ${max} (timing.minSessionTimeoutMs and timing.maxSessionTimeoutMs). To hold a lock for longer, renew it.`,
    );
  return (
    pathFailure(`${path}/${entryPrefixOf(path, caller)}`, true) ??
    valueFailure(data, Math.min(DATA_BYTES_MAX, state.rules.limits.valueBytesMax), path)
  );
}

function leaseOf(request: { readonly lease: string }): Lease {
  const lease = parseLease(request.lease);
  if (lease === undefined) throw new LockError(badArguments('lease must be the string that Acquire returned.'));
  return lease;
}

/** These calls are safe to repeat even after a write with an unknown outcome. */
function repeatable(failure: Failure): Failure {
  const { retryable, outcome } = ERROR_CODES[failure.code];
  if (!retryable || outcome !== 'unknown') return failure;
  const message = 'The cluster did not confirm the call in time. Repeat it unchanged, on any server.';
  return { ...failure, retryable, isIdempotent: true, message, hint: message };
}
