import { ConsensusFault } from '@zkl/consensus';

/** Returns the condition. If that is false, the server is stopping: skip what relied on it. */
export type Assert = (condition: boolean, invariant: string) => boolean;

/**
 * A failed assertion stops the server as one of the consensus core does. It does not throw, because
 * in a timer that would end the application that embeds the server. An assertion may judge only
 * what this server does, never a client's or a peer's message: see docs/internals/invariants.md.
 */
export function createAssert(onFatal: (error: Error) => void): Assert {
  return (condition, invariant) => {
    if (condition) return true;
    const fault = new ConsensusFault(`server assertion failed (${invariant}). Report this bug, and restart the server`);
    // Tests and the simulator listen, because they tolerate a server that stops.
    (globalThis as Record<symbol, typeof onFatal | undefined>)[Symbol.for('zkl.onFailedAssertion')]?.(fault);
    onFatal(fault);
    return false;
  };
}
