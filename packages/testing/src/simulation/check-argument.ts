import { inspect } from 'node:util';
import { TestClusterError } from '../errors.ts';

/** @throws {@link TestClusterError} `BAD_ARGUMENTS` unless the value is valid. */
export function check(isValid: boolean, name: string, value: unknown, rule: string): void {
  if (!isValid) throw new TestClusterError('BAD_ARGUMENTS', `${name} = ${inspect(value)}: must be ${rule}`);
}
