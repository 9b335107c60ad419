/**
 * An invariant of the state machine was violated, by its caller or by a bug. The state cannot be
 * trusted, so the server must stop.
 */
export class StateMachineFault extends Error {
  override readonly name = 'StateMachineFault';
}

/** A read of znodes that were discarded. Unlike other faults, it leaves the state intact. */
export class ZnodesDiscarded extends StateMachineFault {
  readonly code = 'ZNODES_DISCARDED';

  constructor() {
    super('the znodes were discarded to load a snapshot, and cannot be read');
  }
}

/**
 * Throws a `StateMachineFault` if the condition is false. Assertions stay enabled in production.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new StateMachineFault(message);
}
