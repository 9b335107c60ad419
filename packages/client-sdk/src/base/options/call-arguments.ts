import { badArguments, onlyKnown, show } from './validate.js';

/**
 * Rejects unknown options and an invalid signal.
 *
 * @param names - The call's own options, in addition to `signal` and `timeoutMs`.
 * @throws {@link BadArgumentsError}
 */
export function checkCallOptions(call: string, options: unknown, names: readonly string[]): void {
  if (typeof options !== 'object' || options === null)
    throw badArguments(`Invalid options for ${call}: ${show(options)}`);
  onlyKnown(call, options, ['signal', 'timeoutMs', ...names]);
  const { signal } = options as { readonly signal?: Partial<AbortSignal> | null };
  if (signal !== undefined && typeof signal?.addEventListener !== 'function') {
    throw badArguments(`Invalid signal for ${call}: ${show(signal)}`, 'Pass an AbortSignal');
  }
}

/**
 * Rejects a recipe's first argument unless it is an object, and has `method` if that is given.
 *
 * @throws {@link BadArgumentsError}
 */
export function checkClient(call: string, client: unknown, method?: string): void {
  if (typeof client !== 'object' || client === null || (method !== undefined && !(method in client)))
    throw badArguments(`Invalid client for ${call}: ${show(client)}`, 'Pass the client as the first argument');
}
