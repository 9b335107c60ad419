import type { FaultKind } from './public-types.ts';
import type { CallProfile, FaultPoint } from './fault-point-profile.ts';
import { isInstant } from './fault-choices.ts';
import { isFrequent, type PlannedFault, type TargetedPlan } from './targeted-fault-plan.ts';

/** A fault that starts now, and the number of the call at its point. */
export type DueFault = PlannedFault & { readonly trigger: string };

/** Follows a {@link TargetedPlan} during one run. Without a plan it only records the profile. */
export class Targeting {
  readonly profile: CallProfile;
  readonly hasTimedFaults: boolean;
  readonly #plan: TargetedPlan | undefined;
  readonly #only: ReadonlyMap<number, string> | undefined;
  readonly #planned = new Map<FaultPoint, readonly PlannedFault[]>();
  readonly #started = new Set<number>();
  readonly #periods: { readonly endMs: number; readonly kinds: readonly FaultKind[] }[] = [];

  /** @param only - The faults to inject, with their triggers. Default: all. */
  constructor(profile: CallProfile, plan?: TargetedPlan, only?: ReadonlyMap<number, string>) {
    [this.#plan, this.#only] = [plan, only];
    this.profile = profile;
    this.hasTimedFaults = plan?.isEmpty ?? false;
  }

  allow(kinds: readonly FaultKind[], nowMs: number, ms: number): void {
    this.#periods.push({ endMs: nowMs + ms, kinds });
    this.profile.periodMs += ms;
  }

  /**
   * Records that a process has reached a point, and returns the fault to start there, if any.
   *
   * @param isDisturbed - Whether another fault is in progress.
   */
  reach(point: FaultPoint, nowMs: number, isDisturbed: boolean): DueFault | undefined {
    const kinds = this.#periods.flatMap((period) => (nowMs < period.endMs ? period.kinds : []));
    if (kinds.length === 0) return undefined;
    for (const kind of kinds) point.kinds.add(kind);
    const calls = point.timesMs.push(nowMs);
    if (this.#plan === undefined) return undefined;
    const planned = this.#planned.get(point) ?? this.#plan.faultsAt(point);
    this.#planned.set(point, planned);
    // A stale process does harm only if the others can work meanwhile. A fault at a frequent point
    // can wait for that, but a rare point may not be reached again.
    const mustWait = isDisturbed && isFrequent(this.#plan.profile.points.get(point.key) ?? point);
    const trigger = String(calls);
    const due = planned.find(({ number, after, settings, callIndex, atMs }) => {
      if (this.#started.has(number) || !kinds.includes(settings.kind)) return false;
      if (this.#only !== undefined) return this.#only.get(number) === trigger;
      if (after !== undefined && !this.#started.has(after)) return false;
      return (calls > callIndex || nowMs >= atMs) && (isInstant(settings) || !mustWait);
    });
    if (due === undefined) return undefined;
    this.#started.add(due.number);
    return { ...due, trigger };
  }
}
