import { misplacedArgument } from '@zkl/wire/internal';
import { badArguments, onlyKnown, describeValue } from './validate.ts';

/**
 * Rejects unknown options and an invalid signal.
 *
 * @param names - The call's own options, in addition to `signal` and `timeoutMs`.
 * @throws {@link BadArgumentsError}
 */
export function checkCallOptions(call: string, options: unknown, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw badArguments(`The options of ${call} must be an object, got ${describeValue(options)}`);
  onlyKnown(call, options, ['signal', 'timeoutMs', ...names]);
  const { signal } = options as { readonly signal?: Partial<AbortSignal> | null };
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw badArguments(`Invalid signal for ${call}: ${describeValue(signal)}`, 'Pass an AbortSignal');
  }
}

/**
 * Checks the arguments of a lock's method that does not wait. In Java and Curator it takes a
 * timeout, so ignoring one would skip the caller's work.
 *
 * @throws {@link BadArgumentsError}
 */
export function checkTryArguments(call: string, options: object, extra: unknown): void {
  checkArguments(`${call}(options)`, options, extra);
  // A signal handler gets the name of the signal.
  if (typeof options !== 'object') return;
  const { timeoutMs, ...others }: { readonly timeoutMs?: unknown } = { ...options };
  if (timeoutMs !== undefined)
    throw badArguments(
      `${call} does not wait, so it has no option "timeoutMs"`,
      `Call ${call.replace('tryA', 'a')}({ timeoutMs }), which throws a TimeoutError`,
    );
  // The error of `checkCallOptions` would list `timeoutMs` as valid.
  onlyKnown(call, others, ['signal']);
  checkCallOptions(call, options, []);
}

/**
 * Rejects a recipe's first argument unless it is an object, and has `method` if that is given.
 *
 * @throws {@link BadArgumentsError}
 */
export function checkClient(call: string, client: unknown, method?: string): void {
  if (typeof client !== 'object' || client === null || (method !== undefined && !(method in client)))
    throw badArguments(`Invalid client for ${call}: ${describeValue(client)}`, 'Pass the client as the first argument');
}

/**
 * Rejects an argument that would be dropped: see {@link misplacedArgument}. Exported functions read
 * `extra` from `arguments`, because a parameter would become part of their public type.
 *
 * @throws {@link BadArgumentsError}
 */
export function checkArguments(usage: string, options: unknown, extra: unknown, isSetup = false): void {
  const problem = misplacedArgument(usage, options, extra, isSetup);
  if (problem !== undefined) throw badArguments(problem);
}

/** {@link checkArguments} for a function that configures a client or a job. */
export function checkSetupArguments(usage: string, options: unknown, extra: unknown): void {
  checkArguments(usage, options, extra, true);
}

/** Checks the arguments of `createClient`, whose first one may also be a connection string. */
export function checkClientArguments(input: unknown, extra: unknown): void {
  checkSetupArguments('createClient({ endpoints, ...options })', typeof input === 'object' ? input : undefined, extra);
}

/** The message of {@link checkSetupArguments}, for a package with its own class of errors. */
export function setupProblem(usage: string, options: unknown, extra: unknown): string | undefined {
  return misplacedArgument(usage, options, extra, true);
}

/** {@link checkArguments} for a function that returns a promise but is not `async`. */
export function refuseArguments(usage: string, options: unknown, extra: unknown): Promise<never> | undefined {
  const problem = misplacedArgument(usage, options, extra);
  return problem === undefined ? undefined : Promise.reject(badArguments(problem));
}

/**
 * Copies a caller's options. An `AbortController` can stand for them, and a spread alone would drop
 * its inherited `signal`.
 */
export function copyOptions<T extends { readonly signal?: AbortSignal | undefined }>(options: T): T {
  return { ...options, signal: options?.signal };
}
