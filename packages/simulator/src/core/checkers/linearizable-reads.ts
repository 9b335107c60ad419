import { compareZxid, formatZxid } from '@zkl/consensus';
import type { Checker } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * A read sees every write that was committed or read anywhere before the read began, even if its
 * server was paused, or deposed without knowing it.
 */
export function linearizableReads(): Checker {
  const name = 'linearizable-reads';
  return {
    name,
    onReadServed: ({ server, floor }, zxid) => {
      if (compareZxid(zxid, floor) >= 0) return;
      throw new Violation(
        name,
        `server ${server} answers at ${formatZxid(zxid)} a read that was asked for after ${formatZxid(floor)}`,
      );
    },
  };
}
