import { LockService, type AcquireResponse } from '@zkl/protocol/lean-lock';
import type { CallOptions } from '../base/api/call-options.ts';
import { isZklError, makeError } from '../base/api/zkl-error.ts';
import { checkArguments, checkCallOptions } from '../base/options/call-arguments.ts';
import { requirePath } from '../base/options/path.ts';
import { badArguments, describeValue, integerOption } from '../base/options/validate.ts';
import { JoinedSignal } from '../base/signals/join-signals.ts';
import type { Client } from '../client/api/client.ts';
import type { Caller } from '../engine/caller.ts';
import { decodeText } from '../engine/codec/znode-data.ts';
import { requireTimeout, TIMEOUT_MS_MAX } from '../engine/shared/resolve-options.ts';
import { drainOf, internalsOf } from './internal/internals-of.ts';
import { closedError } from '../engine/work/shutdown-drain.ts';
import { limitRelease } from './lease/release-timeout.ts';
import { untilAborted } from './internal/until-aborted.ts';
import { handOver, takeOver } from './internal/handover.ts';

/**
 * Options of {@link acquireLease}. The deadline `timeoutMs` applies to each request to the cluster.
 */
export interface LeaseOptions extends CallOptions {
  /**
   * How long the lock outlasts its last renewal, in milliseconds. Servers refuse a value outside
   * their range of session timeouts, by default 500 to 120,000.
   */
  readonly ttlMs: number;
  /** How long to wait for a lock that is taken, in milliseconds, or `Infinity`. Default: 0. */
  readonly waitMs?: number | undefined;
  /** What other contenders see of this holder. At most 4,096 bytes. Default: empty. */
  readonly data?: string | undefined;
}

/** A lease that holds its lock. */
export interface HeldLease {
  readonly acquired: true;
  /** The secret with which any process can renew or release the lock. */
  readonly lease: string;
  /** The fencing token, which increases from one holder to the next. */
  readonly token: bigint;
  /** The lock is held until this process's `performance.now()` reaches this value. */
  readonly validUntilMs: number;
}

/** The result of {@link acquireLease} for a lock that is taken. */
export interface RefusedLease {
  readonly acquired: false;
  /** Undefined if the holder has just left. */
  readonly holder: { readonly token: bigint; readonly data: string } | undefined;
}

const REPEATABLE = { isNew: true, write: 'idempotent' } as const;
/** A waiting call that is unanswered this long after the release has joined the queue again. */
const REJOINED_AFTER_MS = 100;

/**
 * Acquires a lock that belongs to a string instead of to this client, so that another process can
 * renew or release it. It excludes `withLock` and `Lock` on the same path.
 *
 * Guarantees: until `validUntilMs` nobody else holds the lock, unless the lease is released or its
 * znode is deleted. Waiters are served in order.
 *
 * Not guaranteed: nothing renews the lease or reports its loss, and closing the client does not
 * release it. If the work stays in one process, use `withLock`.
 *
 * @throws the reason of `signal`; {@link ZklError} the common errors.
 *   An entry that a failed call leaves in the queue ends with its TTL.
 *
 * @example
 * ```ts
 * import { acquireLease, createClient, releaseLease, renewLease } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const result = await acquireLease(client, '/locks/upload', { ttlMs: 30_000 });
 * if (result.acquired) {
 *   await renewLease(client, result.lease);
 *   await releaseLease(client, result.lease);
 * }
 * ```
 */
export async function acquireLease(
  client: Client,
  path: string,
  options: LeaseOptions,
): Promise<HeldLease | RefusedLease> {
  checkArguments('acquireLease(client, path, options)', options, arguments[3]);
  const caller = callerOf(client);
  const { clusterAccess } = caller;
  const { fields, untilMs, timeoutMs } = readOptions(caller, path, options);
  const ask = (waitMs: number, keepPlace = fields.keepPlace): Promise<{ reply: AcquireResponse; sentAtMs: number }> => {
    let sentAtMs = 0;
    const request = () => {
      sentAtMs = performance.now();
      return { ...fields, waitMs, keepPlace };
    };
    return clusterAccess.read(
      {
        ...REPEATABLE,
        method: LockService.method.acquire,
        traffic: 'sessions',
        path,
        request,
        result: (reply) => ({ reply, sentAtMs }),
      },
      { timeoutMs: Math.min(TIMEOUT_MS_MAX, timeoutMs + waitMs) },
    );
  };
  // If this fails, the entry ends with its TTL.
  const leave = async (lease: string): Promise<void> => {
    if (lease !== '') await sendRelease(caller, lease, { timeoutMs }).catch(() => undefined);
  };
  using wait = drainOf(client).wait();
  const stop = new JoinedSignal([options.signal, wait.signal]);
  // The entry would outlive the client, and block the lock for its TTL.
  const finished = Promise.withResolvers<unknown>();
  drainOf(client).stayOpenFor(finished.promise);
  let lease = '';
  let pending: ReturnType<typeof ask> | undefined;
  try {
    // The server would create a missing chroot like any other ancestor.
    if (caller.root !== '') await untilAborted(client.get('/', { timeoutMs }), stop.signal);
    // The first call does not wait, to learn the lease with which an abort can leave the queue.
    for (let waitMs = 0; ;) {
      stop.signal.throwIfAborted();
      const { reply, sentAtMs } = await untilAborted((pending = ask(waitMs)), stop.signal);
      const { acquired = false, token, validMs, holder } = reply;
      ({ lease } = reply);
      if (acquired) {
        const validUntilMs = sentAtMs + validMs;
        const withinMs = (validUntilMs - performance.now()) / 4;
        await takeOver(client, path, { signal: stop.signal, withinMs, bypassesStream: true });
        return { acquired, lease, token, validUntilMs };
      }
      // A much longer wait would look like a server that hangs.
      waitMs = Math.ceil(Math.min(untilMs - performance.now(), clusterAccess.options.attemptTimeoutMs));
      if (waitMs > 0) continue;
      await leave(lease);
      return { acquired, holder: holder && { token: holder.token, data: decodeText(holder.data) } };
    }
  } catch (error) {
    // A call that is still on its way can create the entry again.
    const undone = pending?.then(({ reply }) => leave(reply.lease));
    // It would then wait for longer than a closing client does. A repeat withdraws that entry.
    const withdrawn = leave(lease).then(async () => {
      if (lease !== '' && (await isPendingAfter(pending, REJOINED_AFTER_MS)))
        await leave((await ask(0, false)).reply.lease);
    });
    finished.resolve(Promise.allSettled([undone, withdrawn]));
    throw error;
  } finally {
    finished.resolve(undefined);
    stop.release();
  }
}

/**
 * Restarts the TTL of a lease. A process that was handed a lease calls this before it relies on it.
 *
 * @throws {@link ZklError} `LOCK_LOST` if the lease does not hold the lock. After any other error
 *   the earlier `validUntilMs` still applies.
 */
export async function renewLease(client: Client, lease: string, options: CallOptions = {}): Promise<HeldLease> {
  checkArguments('renewLease(client, lease, options)', options, arguments[3]);
  checkLease('renewLease', lease, options);
  let sentAtMs = 0;
  const request = () => {
    sentAtMs = performance.now();
    return { lease };
  };
  try {
    const { token, validMs } = await callerOf(client).clusterAccess.read(
      { isNew: true, method: LockService.method.renew, traffic: 'sessions', request, result: (reply) => reply },
      options,
    );
    return { acquired: true, lease, token, validUntilMs: sentAtMs + validMs };
  } catch (cause) {
    // If the cluster's data were replaced, the lease may name the session of somebody else.
    if (!isZklError(cause, 'SESSION_EXPIRED') && !isZklError(cause, 'AUTH_FAILED')) throw cause;
    const hint = 'Another client may hold it: stop the work, and acquire the lock again';
    throw makeError({
      code: 'LOCK_LOST',
      message: 'The lease no longer holds its lock',
      outcome: 'rejected',
      hint,
      cause,
    });
  }
}

/**
 * Releases a lease's lock. If the lease has ended, this does nothing, also to a later holder. It
 * first waits for the client's earlier writes, which counts against the call's timeout. If the call
 * times out, its outcome is `unknown`, and the client continues with the release.
 */
export async function releaseLease(client: Client, lease: string, options: CallOptions = {}): Promise<void> {
  checkArguments('releaseLease(client, lease, options)', options, arguments[3]);
  checkLease('releaseLease', lease, options);
  const caller = callerOf(client);
  const timeoutMs = requireTimeout('timeoutMs', options.timeoutMs, caller.clusterAccess.options.timeoutMs);
  let isSent = false;
  const send = (): Promise<void> => {
    isSent = true;
    // The end of the client also ends the wait, whether or not the writes are confirmed.
    return caller.pipeline.hasEnded ? Promise.reject(closedError()) : sendRelease(caller, lease, options);
  };
  const releasing = handOver(client, undefined, send, {
    signal: options.signal,
    bypassesStream: true,
    isRelease: true,
  });
  drainOf(client).stayOpenFor(releasing);
  await (isSent ? releasing : limitRelease(caller, releasing, timeoutMs));
}

async function sendRelease({ clusterAccess }: Caller, lease: string, options: CallOptions): Promise<void> {
  await clusterAccess.read(
    {
      ...REPEATABLE,
      method: LockService.method.release,
      traffic: 'sessions',
      request: () => ({ lease }),
      result: () => undefined,
    },
    options,
  );
}

function isPendingAfter(promise: Promise<unknown> | undefined, delayMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, delayMs, true);
    void Promise.allSettled([promise]).then(() => {
      clearTimeout(timer);
      resolve(false);
    });
  });
}

function readOptions(caller: Caller, path: string, options: LeaseOptions) {
  requirePath(path);
  if ((options as Partial<LeaseOptions> | undefined)?.ttlMs === undefined)
    throw badArguments('acquireLease needs the option ttlMs', 'Pass { ttlMs: 30_000 }, for example');
  checkCallOptions('acquireLease', options, ['ttlMs', 'waitMs', 'data']);
  const { data = '', waitMs } = options;
  if (typeof data !== 'string') throw badArguments(`Invalid data: ${describeValue(data)}`, 'Pass a string');
  return {
    fields: {
      path: caller.rooted(path),
      id: globalThis.crypto.getRandomValues(new Uint8Array(16)).join('-'),
      ttlMs: integerOption('ttlMs', options.ttlMs, 1, TIMEOUT_MS_MAX, 0),
      data: new TextEncoder().encode(data),
      keepPlace: Boolean(waitMs),
    },
    untilMs:
      performance.now() +
      (waitMs === Infinity ? waitMs : integerOption('waitMs', waitMs, 0, Number.MAX_SAFE_INTEGER, 0)),
    timeoutMs: requireTimeout('timeoutMs', options.timeoutMs, caller.clusterAccess.options.timeoutMs),
  };
}

function checkLease(call: string, lease: unknown, options: CallOptions): void {
  checkCallOptions(call, options, []);
  if (typeof lease !== 'string')
    throw badArguments(`${call} needs a string`, "Pass the field lease of acquireLease's result");
}

function callerOf(client: Client): Caller {
  const caller = typeof client === 'object' && client !== null ? internalsOf(client).caller : undefined;
  if (caller === undefined)
    throw badArguments('A lease needs a zkl client', 'Pass the object that createClient returns');
  return caller;
}
