import type { Calls } from '../client/api/calls.ts';
import type { DataInput } from '../base/api/call-options.ts';
import { makeError, type ZklError } from '../base/api/zkl-error.ts';
import type { StepResult, Transaction } from '../base/api/transaction.ts';
import type { GetResult } from '../base/api/results.ts';
import { badArguments, describeValue } from '../base/options/validate.ts';
import { decodeText } from '../engine/codec/znode-data.ts';
import { INTERNALS } from '../client/internals.ts';
import { internalsOf } from './internal/internals-of.ts';
import { compoundWrite } from '../client/compound-write.ts';
import { checkArguments } from '../base/options/call-arguments.ts';
import { TOKEN } from './fencing/znode-layout.ts';
import { requirePath } from '../base/options/path.ts';
import { failAs } from './internal/reword-error.ts';

/** The error for a stale fencing token: `BAD_VERSION`, because a later holder has been seen. */
function staleError(token: bigint, highest: bigint, path?: string): ZklError {
  return makeError({
    code: 'BAD_VERSION',
    message: `The fencing token ${token} is out of date: the higher token ${highest} was already seen`,
    outcome: 'rejected',
    hint: 'Another client has acquired the lock since: stop the work that it protects',
    path,
  });
}

/**
 * Every comparison with a value that is not a number is false, so such a token would be accepted,
 * and once stored would disable the check. A token that travelled as JSON arrives as digits.
 */
function requireToken(token: unknown): bigint {
  const isInteger = typeof token === 'string' ? /^\d+$/.test(token) : Number.isInteger(token);
  if (typeof token === 'bigint' || isInteger) return BigInt(token as bigint);
  throw badArguments(`Invalid fencing token: ${describeValue(token)}`, 'Pass the `token` of the lock or term');
}

/**
 * Tracks the highest fencing token that a resource has seen, in the memory of the single process
 * that guards the resource. For a database, see "Protect a resource" in docs/locks.md.
 */
export class TokenGuard {
  #highest: bigint;

  /**
   * @param highest - The initial token. After a restart, pass the token that was stored with the
   *   resource. Default: 0n.
   */
  constructor(highest = 0n) {
    this.#highest = requireToken(highest);
  }

  get highest(): bigint {
    return this.#highest;
  }

  /**
   * Accepts or rejects a holder's fencing token. Call it for reads as well as writes, in the same
   * event loop iteration as the protected operation, with no `await` in between.
   *
   * @throws {@link ZklError} `BAD_VERSION` if the token is lower than the highest one seen.
   */
  admit(token: bigint): void {
    const given = requireToken(token);
    if (given < this.#highest) throw staleError(given, this.#highest);
    this.#highest = given;
  }
}

/**
 * Sets a znode on behalf of a lock holder, unless a later holder has already accessed it. The
 * highest fencing token is stored in the znode `<path>/token`, which is created on demand. Both
 * znodes are updated in one transaction. If the new data depend on the old, read them with
 * {@link fencedGet}: after a plain `get`, the previous holder can still write.
 *
 * A holder's process or machine can pause for longer than the session timeout, and then continue
 * without knowing that another client now holds the lock. No client library can prevent this. The
 * protected resource must therefore reject any fencing token that is lower than the highest one it
 * has seen. Fencing tokens are zxids, and increase from each holder of a lock to the next.
 *
 * A holder must present its token with its first access, even if that is a read. Otherwise the
 * previous holder can still write between that read and the first write, and its update is lost.
 * See "Protect a resource" in docs/locks.md.
 *
 * @throws {@link ZklError} `BAD_VERSION`, `NO_NODE` (`path` must exist), `INVALID_VALUE` (its child
 *   `token` is not a token), and the common errors.
 */
export async function fencedSet(calls: Calls, path: string, data: DataInput, token: bigint): Promise<void> {
  checkArguments('fencedSet(calls, path, data, token)', undefined, arguments[4]);
  // `calls` may be a wrapper of the client.
  await compoundWrite({ [INTERNALS]: internalsOf(calls) }, () =>
    withToken(calls, path, requireToken(token), (transaction) => transaction.set(path, data)),
  ).catch(failAs('fencedSet'));
}

/** The data and the stat of a znode. */
export type FencedValue = Pick<GetResult, 'data' | 'stat' | 'text'>;

/**
 * Reads a znode on behalf of a lock holder, and stores the fencing token in the same transaction.
 * From then on no earlier holder can change the znode with {@link fencedSet}, so the result stays
 * true. This call is a write, and needs the grant `write`.
 *
 * @throws {@link ZklError} `BAD_VERSION`, `NO_NODE` (`path` must exist), `INVALID_VALUE` (its child
 *   `token` is not a token), and the common errors.
 */
export async function fencedGet(calls: Calls, path: string, token: bigint): Promise<FencedValue> {
  checkArguments('fencedGet(calls, path, token)', undefined, arguments[3]);
  const result = await withToken(calls, path, requireToken(token), (transaction) => transaction.get(path)).catch(
    failAs('fencedGet'),
  );
  if (result?.kind !== 'got') throw new Error(`The server did not return the data of ${path}`);
  const { data, stat } = result;
  return { data, stat, text: () => decodeText(data) };
}

/** Runs one step in a transaction that also checks and stores the token. */
async function withToken(
  calls: Calls,
  path: string,
  token: bigint,
  addStep: (transaction: Transaction) => Transaction,
): Promise<StepResult | undefined> {
  const tokenPath = requirePath(path) + TOKEN;
  for (;;) {
    const { answers, zxid } = await calls.multiRead([{ get: tokenPath }]);
    const [found] = answers;
    if (found.kind === 'failed' && found.error.code !== 'NO_NODE') throw found.error;
    const seen = found.kind === 'node' ? found.node : undefined;
    const text = nextTokenText(path, seen, token, zxid);
    const transaction = addStep(calls.transaction());
    if (seen === undefined) transaction.when(tokenPath, { exists: false }).create(tokenPath, text);
    else transaction.when(tokenPath, { mzxid: seen.stat.mzxid }).set(tokenPath, text);
    const { branch, results } = await transaction.otherwise().commit();
    if (branch === 'then') return results[0];
  }
}

/**
 * Checks a token against the stored one, and returns the text to store.
 *
 * A cluster issues a token before it stores it, so a token above its own znode's mzxid was copied
 * from another cluster. Any token that was issued here after the copy replaces it. Two prefixes,
 * which leave the stored text a number, keep that safe:
 *
 * - `+`: the token was not issued here, because the lock is elsewhere. No lower one replaces it.
 * - `0`: a copied token has been replaced, so the other cluster's holders are stale.
 *
 * @param zxid - The cluster's position now, which none of its tokens exceeds.
 */
function nextTokenText(path: string, seen: GetResult | undefined, token: bigint, zxid: bigint): string {
  const isExternal = token > zxid;
  const plain = `${isExternal ? '+' : ''}${token}`;
  if (seen === undefined) return plain;
  const text = seen.text().trim();
  if (!/^([+-]?\d+)?$/.test(text)) {
    const message = `${path}/token holds other data than a fencing token, so nothing was written`;
    throw makeError({ code: 'INVALID_VALUE', message, outcome: 'rejected', path, hint: 'Rename that child' });
  }
  const highest = BigInt(text);
  const hasMoved = /^0\d/.test(text);
  if (hasMoved && isExternal) throw otherClusterError(token, path);
  if (token >= highest) return hasMoved ? `0${token}` : plain;
  if (highest <= seen.stat.mzxid || isExternal) throw staleError(token, highest, path);
  if (token > seen.stat.mzxid && !text.startsWith('+')) return `0${token}`;
  throw otherClusterError(token, path);
}

function otherClusterError(token: bigint, path: string): ZklError {
  return makeError({
    code: 'BAD_VERSION',
    message: `The fencing token ${token} is out of date, or from another cluster than the stored one`,
    outcome: 'rejected',
    hint: `Release the lock or resign, and acquire it again. If that fails too, stop all holders and delete ${path}/token`,
    path,
  });
}
