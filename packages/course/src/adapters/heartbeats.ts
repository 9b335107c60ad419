import type { CoreContext } from '../../../consensus/src/core/core-context.ts';
import { isPingDue, mustStepDown, nextDeadline, type Clock } from '../starters/heartbeats.ts';
import { votersAmong } from './leader-follower-helpers.ts';
import { wrongUse } from './check-student-values.ts';

export { hasPlainQuorum } from './leader-follower-helpers.ts';

/** @param pingAt - When zkl's own rule would ping: one interval after the last ping. */
export function pings(ctx: CoreContext, pingAt: number): boolean {
  return isPingDue(clockOf(ctx), pingAt - ctx.ticks.heartbeat);
}

export function deadline(ctx: CoreContext): number {
  const tick = nextDeadline(clockOf(ctx));
  if (typeof tick !== 'number' || Number.isNaN(tick)) throw wrongUse('nextDeadline must return a number', tick);
  return tick;
}

export function stepsDown(ctx: CoreContext): boolean {
  const heardAt = [...votersAmong(ctx, ctx.learners).values()]
    .filter(({ recovering }) => !recovering)
    .map(({ synced, lastHeard, lastPongAt }) => (synced ? lastHeard : lastPongAt))
    .filter(Number.isFinite);
  return mustStepDown(clockOf(ctx), heardAt, ctx.quorums.voters.length);
}

function clockOf({ now, ticks, options }: CoreContext): Clock {
  return { now, heartbeatTicks: ticks.heartbeat, electionTicks: ticks.election, random: options.random };
}
