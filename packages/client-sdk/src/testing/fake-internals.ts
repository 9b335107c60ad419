import { RELEASE, type Internals } from '../client/internals.ts';
import { Diagnostics } from '../engine/shared/background-diagnostics.ts';
import { Drain } from '../engine/work/shutdown-drain.ts';

/** The internals for a test's own client or session object. They report nothing. */
export function fakeInternals(members: Partial<Internals> = {}): Internals {
  const diagnostics = new Diagnostics(false, 10_000, undefined);
  return { release: RELEASE, diagnostics, drain: new Drain(diagnostics), stalledBy: () => undefined, ...members };
}
