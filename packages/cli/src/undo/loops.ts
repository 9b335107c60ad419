/** Finds the loops that delete the children of a znode, and tells a mistake from a cleanup job. */

/** The longest pause between the writes of one command. */
export const PAUSE_MS_MAX = 2_000;
/** The same while there is other evidence that a command continues. */
export const SLOW_PAUSE_MS_MAX = 60_000;
/** A pause this many times as long as all others is not one of the same command. */
export const PACE_FACTOR = 10;
/** A person may delete this many siblings in a row. More are a loop, however slow. */
export const MANUAL_MAX = 3;

/** The writes that may be one pass of a loop. */
export interface Step {
  readonly first: { readonly zxid: bigint; readonly timeMs: number; readonly caller: string; readonly author: bigint };
  readonly last: { readonly timeMs: number };
  /** The znode whose child it deletes. Undefined if it does anything else. */
  readonly parent: string | undefined;
  /** When that child was created, or 0 if that is unknown. */
  readonly createdZxid: bigint;
}

/** `emptying` is a finite loop that has left no child, and has no resemblance to a cleanup. */
export type Loop = 'emptying' | 'finite' | 'recurring';

/** Joins the steps of each loop, in the place of its last one. Both lists are oldest first. */
export function joinLoops<T extends Step>(
  all: readonly T[],
  hasChildren: (path: string) => boolean,
): { readonly steps: readonly T[]; readonly loop?: Loop }[] {
  const loops = new Map<T, { steps: T[]; loop: Loop }>();
  for (const runs of runsOf(all))
    for (const [index, run] of runs.entries()) {
      const fast = run.findIndex((step, at) => at + 1 < run.length && pauseMs(step, run[at + 1]!) <= PAUSE_MS_MAX);
      const slow = fast < 0 ? run.length : fast;
      const steps = run.slice(slow > MANUAL_MAX ? 0 : slow);
      if (steps.length === 0) continue;
      const isEmpty = !hasChildren(steps[0]!.parent!);
      const isLong = pauseMs(steps[0]!, steps.at(-1)!) > SLOW_PAUSE_MS_MAX;
      const isThird = index >= 2 && runs.slice(index - 2, index).every(({ length }) => 2 * length >= steps.length);
      const authors = steps.map(({ first }) => first.author);
      const isLastApart = isAnotherClient(authors.slice(0, -1), authors.at(-1)!);
      const isWhole = isEmpty && !isLong && index < 2 && !isLastApart && endsAtItsPace(steps);
      const loop = isThird || (isLong && !isEmpty) ? 'recurring' : isWhole ? 'emptying' : 'finite';
      for (const step of steps) loops.set(step, { steps, loop });
    }
  return all.flatMap((step) => {
    const joined = loops.get(step) ?? { steps: [step] };
    return joined.steps.at(-1) === step ? [joined] : [];
  });
}

/** Whether all earlier writes have one author, and the next has another. A shell loop has many. */
export function isAnotherClient(earlier: readonly bigint[], next: bigint): boolean {
  return earlier.length > 0 && earlier[0] !== next && earlier.every((author) => author === earlier[0]);
}

/** For each caller and parent, its runs of deletions. Other writes may come between. */
function runsOf<T extends Step>(steps: readonly T[]): Iterable<T[][]> {
  const found = new Map<string, T[][]>();
  for (const step of steps) {
    if (step.parent === undefined) continue;
    const key = `${step.parent}\0${step.first.caller}`;
    const runs = found.get(key) ?? [];
    const run = runs.at(-1);
    // A loop lists the children before it deletes the first.
    if (run && pauseMs(run.at(-1)!, step) <= SLOW_PAUSE_MS_MAX && step.createdZxid < run[0]!.first.zxid) run.push(step);
    else runs.push([step]);
    found.set(key, runs);
  }
  return found.values();
}

/** A last step that comes late may be a mistake by hand, on the only child that a cleanup left. */
function endsAtItsPace(steps: readonly Step[]): boolean {
  const pauses = steps.slice(1).map((step, at) => pauseMs(steps[at]!, step));
  const last = pauses.pop() ?? 0;
  return last <= PAUSE_MS_MAX || pauses.some((pause) => last <= PACE_FACTOR * pause);
}

function pauseMs(earlier: Step, later: Step): number {
  return later.first.timeMs - earlier.last.timeMs;
}
