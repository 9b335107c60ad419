import { TTL_MS_MAX } from '@zkl/wire';
import { checkArguments, checkCallOptions, copyOptions } from '../base/options/call-arguments.ts';
import type { Calls } from '../client/api/calls.ts';
import type { CallOptions } from '../base/api/call-options.ts';
import { badArguments, integerOption } from '../base/options/validate.ts';
import { createClaim } from './internal/create-ttl-claim.ts';
import { failAs } from './internal/reword-error.ts';

/** Options of {@link claim}. The deadline `timeoutMs` applies to each request to the cluster. */
export interface ClaimOptions extends CallOptions {
  /**
   * How long the claim is kept, in milliseconds. Choose a value longer than the latest caller can
   * be delayed, because a caller after that time wins again. At most 34 years.
   */
  readonly keepMs: number;
  /** The data of the claim's znode, such as the name of the caller. Default: none. */
  readonly data?: string | undefined;
}

/**
 * Claims something that only one caller may have, such as one scheduled run of a job.
 *
 * Guarantees: for a given path, `claim` resolves with true at most once until the claim expires. If
 * the response is lost, the client's retry returns the original result, so the winner still learns
 * that it won.
 *
 * Not guaranteed: that the claimed work is done. The winner may die, or give up before the response
 * arrives, and no other caller gets the claim then. For work that must be done, use `run-once`.
 *
 * @param calls - A client or a session. The claim outlives either.
 * @param path - The path to claim. Missing ancestors are created.
 * @returns True if this call won the claim, false if it was already claimed.
 * @throws {@link ZklError} the common errors. The caller does not own the claim then. If the
 *   outcome is `unknown`, the path may be claimed without any caller knowing that it won.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 * import { claim } from '@zkl/client-sdk/recipes/claim';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const today = new Date().toISOString().slice(0, 10);
 * const isMine = await claim(client, `/reports/${today}`, { keepMs: 86_400_000 });
 * if (isMine) console.log(`the report for ${today} is made here`);
 * ```
 */
export async function claim(calls: Pick<Calls, 'create'>, path: string, options: ClaimOptions): Promise<boolean> {
  checkArguments('claim(calls, path, options)', options, arguments[3]);
  checkCallOptions('claim', options ?? {}, ['keepMs', 'data']);
  if (options?.keepMs === undefined)
    throw badArguments(
      'The claim has no keepMs',
      'Pass for how many milliseconds nobody else may win it, such as { keepMs: 86_400_000 } for a day',
      path,
    );
  const { keepMs, data = null, ...call } = copyOptions(options);
  const ttlMs = integerOption('keepMs', keepMs, 1, TTL_MS_MAX, 1);
  return (await createClaim(calls, path, data, ttlMs, call).catch(failAs('claim'))).created;
}
