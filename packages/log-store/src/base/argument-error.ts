// Apart from errors.ts, which every `zkl` command loads and which must not import consensus.
import { ARGUMENT_REFUSED } from '@zkl/consensus/internal';
import { LogStoreError } from './errors.ts';

export function argumentError(fault: string): LogStoreError {
  return new LogStoreError('ARGUMENT_INVALID', `${ARGUMENT_REFUSED}: ${fault}.`);
}

/** @throws LogStoreError ARGUMENT_INVALID if there is a fault. */
export function refuse(fault: string | undefined): void {
  if (fault !== undefined) throw argumentError(fault);
}
