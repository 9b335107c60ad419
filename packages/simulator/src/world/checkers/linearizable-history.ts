import { checkHistory } from '../../history/check-history.ts';
import type { WorldChecker, WorldView } from '../checker.ts';

/** A low limit for the linearizability search, because other checkers use the committed log. */
const SEARCH_WORK_MAX = 200_000;

/**
 * Properties that the history checker cannot judge here. These histories lack the clients' session
 * events, so they do not explain why ephemeral znodes disappear. `client-knows-first` and
 * `watches-are-slices` check both properties against the committed log instead.
 */
const KNOWN_BETTER: ReadonlySet<string> = new Set(['session', 'watch-slice']);

/**
 * The history of all clients is linearizable. This check uses only what the clients saw, and the
 * zxids at which sessions ended.
 */
export function historyHolds(world: WorldView): WorldChecker {
  return {
    onHealed: () => {
      const records = world.history.records(world.committed);
      const { faults, replayUndecided } = checkHistory(records, { searchWorkMax: SEARCH_WORK_MAX });
      world.count('historyJudged');
      if (replayUndecided > 0) world.count('historyUndecided');
      const fault = faults.find(({ property }) => !KNOWN_BETTER.has(property));
      if (fault !== undefined) world.violate(`history-${fault.property}`, fault.message);
    },
  };
}
