import { compareZxid, endOf, formatZxid, ZXID_ZERO } from '@zkl/consensus';
import type { Checker, CoreView } from '../checker.ts';
import { Violation } from '../../shared/violation.ts';
import { isServingLeader } from '../workload.ts';

/**
 * No acknowledged write is ever lost (ZAB's primary integrity): a leader that starts to serve has
 * every write that any leader has acknowledged, and so does the committed log at the end.
 */
export function leaderCompleteness(world: CoreView): Checker {
  const name = 'leader-completeness';
  let acknowledged = ZXID_ZERO;
  return {
    name,
    onCommitted: (server, zxid) => {
      const { status } = server.core!;
      if (isServingLeader(status) && compareZxid(zxid, acknowledged) > 0) acknowledged = zxid;
    },
    onStatus: (server, status) => {
      if (!isServingLeader(status)) return;
      const { committed } = server.core!;
      // The leader of an outdated epoch may still start to serve, but it can commit nothing.
      if (acknowledged.epoch > status.epoch) return;
      if (compareZxid(committed, acknowledged) < 0) {
        throw new Violation(
          name,
          `server ${server.id} leads epoch ${status.epoch} from ${formatZxid(committed)}; acknowledged was ${formatZxid(acknowledged)}`,
        );
      }
    },
    onHealed: () => {
      const { last } = world.committed;
      const end = last === undefined ? ZXID_ZERO : endOf(last);
      if (compareZxid(end, acknowledged) < 0)
        throw new Violation(name, `acknowledged ${formatZxid(acknowledged)}, kept ${formatZxid(end)}`);
    },
  };
}
