import { RELEASE, type Internals } from '../client/internals.js';
import { Diagnostics } from '../engine/shared/background-diagnostics.js';
import { Drain } from '../engine/work/shutdown-drain.js';

/** The internals for a test's own client or session object. They report nothing. */
export function fakeInternals(members: Partial<Internals> = {}): Internals {
  const diagnostics = new Diagnostics(false, 10_000, undefined);
  return { release: RELEASE, diagnostics, drain: new Drain(diagnostics), stalledBy: () => undefined, ...members };
}
