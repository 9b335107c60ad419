// Exercise 1: docs/course/1-what-must-hold.md
import { endOf, formatZxid, type Block } from '@zkl/consensus';
import { Violation, type Checker, type CoreView } from '@zkl/simulator/core';

/** Checks that committed writes are on the disks of a quorum. Called once per run. */
export function durableOnQuorum(world: CoreView): Checker {
  const name = 'durable-on-quorum';
  return {
    name,
    onProposed: (server, block) => {
      // YOUR TURN: a leader has proposed this block.
    },
    onCommitted: (server, zxid) => {
      // YOUR TURN: if this commit is too early, throw new Violation(name, 'what you saw').
    },
  };
}
