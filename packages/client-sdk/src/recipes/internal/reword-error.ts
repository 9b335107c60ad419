import { isZklError, makeError } from '../../base/api/zkl-error.ts';
import { errorPartsOf } from '../../transport/errors/error-parts.ts';

/**
 * Rewords the refusal of a recipe's write for the application, which has made no transaction and
 * cannot pass `parents`. Other errors are returned unchanged.
 *
 * @param call - The name of the application's call.
 */
export function rewordError(call: string, error: unknown): unknown {
  if (!isZklError(error)) return error;
  const { refusal, ...parts } = errorPartsOf(error);
  if (refusal !== undefined) return makeError({ ...parts, message: `${call} failed: ${refusal}` });
  if (parts.variant !== 'parent') return error;
  const message = `${call} failed: ${parts.message}`;
  return makeError({ ...parts, message, hint: 'Create it first', variant: 'default' });
}

/** Like {@link rewordError}, as the argument of a promise's `catch`. */
export function failAs(call: string): (error: unknown) => never {
  return (error) => {
    throw rewordError(call, error);
  };
}
