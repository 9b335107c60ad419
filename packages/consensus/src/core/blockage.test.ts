import { expect, it } from 'vitest';
import { Blockage } from './blockage.ts';
import type { CoreContext } from './core-context.ts';
import { DEFAULT_TICKS } from './tick-timeouts.ts';

/** Steps are `tick:event`. The limit is 48 ticks, and votes may be 32 apart. */
function leavesAt(steps: string): number | undefined {
  const ticks = { ...DEFAULT_TICKS, election: 10 };
  const ctx = { now: 0, ticks, committed: { epoch: 1, counter: 0 }, disk: { commitTicksMax: 48 } };
  const blockage = new Blockage(ctx as CoreContext);
  for (const step of steps.split(' ')) {
    const [tick, event] = step.split(':');
    ctx.now = Number(tick);
    if (event === 'commit') ctx.committed = { epoch: 1, counter: ctx.committed.counter + 1 };
    else if (event === 'restart') blockage.restart();
    else if (event === 'wait' || event === 'idle') blockage.onTick(event === 'wait');
    else if (blockage.onVote(2, { leader: event === 'empty' ? 0 : 2, epoch: 1, zxid: ctx.committed }, ctx.now))
      return ctx.now;
  }
  return undefined;
}

it.each([
  ['0:vote 1:commit 2:wait 3:wait 16:vote 49:vote 50:vote', 50],
  ['0:vote 1:restart 2:wait 32:vote 50:vote', 50],
  ['0:vote 1:commit 2:wait 33:vote 50:vote 81:vote', 81],
  ['0:wait 0:vote 1:restart 9:wait 16:vote 56:vote 57:vote', 57],
  ['0:wait 0:vote 1:commit 9:wait 16:vote 56:vote 57:vote', 57],
  ['0:vote 1:commit 2:wait 3:idle 16:vote 50:vote 64:vote', 64],
  ['0:empty 32:empty 48:empty', 48],
  ['0:vote 32:vote 48:empty', undefined],
  ['0:empty 48:empty', undefined],
])('after %s, a follower leaves at %s', (steps, tick) => expect(leavesAt(steps)).toBe(tick));
