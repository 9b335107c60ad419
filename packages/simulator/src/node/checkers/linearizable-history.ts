import { checkHistory } from '../../history/check-history.ts';
import type { NodeCheckerFactory } from '../checker.ts';

/** The history that the clients saw is linearizable. */
export const linearizableHistory: NodeCheckerFactory = (world) => ({
  onHealed: () => {
    const { faults, replayUndecided } = checkHistory(world.history);
    const [fault] = faults;
    world.count('historyJudged');
    if (replayUndecided > 0) world.count('historyUndecided');
    if (fault !== undefined) world.violate(`history-${fault.property}`, fault.message);
  },
});
