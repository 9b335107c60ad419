import type { Checker, CoreView } from '@zkl/simulator/core';
import { durableOnQuorum } from '../starters/durable-on-quorum.ts';

/** The student's checker counts all servers, so it stops when a lesson changes the members. */
export function createChecker(world: CoreView): Checker {
  const checker = durableOnQuorum(world);
  return {
    ...checker,
    onCommitted: (server, zxid) => {
      const { undecided, committed } = world.members;
      if (undecided === undefined && committed.previous === undefined) checker.onCommitted?.(server, zxid);
    },
  };
}
