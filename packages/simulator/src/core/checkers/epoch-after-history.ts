import { compareZxid, formatZxid, type Zxid } from '@zkl/consensus';
import type { Checker } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';

/**
 * A server stores its new current epoch only after the whole history of that epoch
 * (ZOOKEEPER-4643). Otherwise a server with a shorter log could win the next election by its epoch.
 */
export function epochAfterHistory(): Checker {
  const name = 'epoch-after-history';
  const histories = new Map<number, Zxid>();
  return {
    name,
    onTurn: ({ core }) => {
      const { status, currentEpoch, last } = core!;
      if (status.role === 'leading' && !histories.has(currentEpoch)) histories.set(currentEpoch, last);
    },
    onHardState: (server, _, current) => {
      const history = histories.get(current);
      if (current === server.disk.current || history === undefined || compareZxid(server.disk.last, history) >= 0)
        return;
      throw new Violation(
        name,
        `the disk of ${server.id} adopts epoch ${current} at ${formatZxid(server.disk.last)}, before ${formatZxid(history)}`,
      );
    },
  };
}
