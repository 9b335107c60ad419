/** The first half of an exercise: the student's link must lead to a run that reaches the goal. */
import { leadersOf, reachesQuorum } from '../../../lab/src/run/recorded-frame.ts';
import { BadLink, parseMoment, type Moment } from '../../../lab/src/run/moment-link.ts';
import { Run } from '../../../lab/src/run/run.ts';
import { isStalled, STALL_UNITS } from '../../../lab/src/run/detect-stall.ts';
import type { BreakIt } from '../exercises.ts';
import type { Objection } from './scenes-and-random-runs.ts';

/** Extra simulated time, because a link may be copied shortly before the goal is reached. */
const GRACE_UNITS = 3_000;

export function gradeLink(link: string, breakIt: BreakIt): Objection | undefined {
  try {
    const message = shortfallOf(parseMoment(link), breakIt);
    return message === undefined ? undefined : { message };
  } catch (error) {
    if (!(error instanceof BadLink)) throw error;
    return { message: `This link cannot be played: ${error.message}. Pass the whole link, in quotes.` };
  }
}

function shortfallOf(moment: Moment, breakIt: BreakIt): string | undefined {
  if (moment.mode === 'storm') return 'This run uses random faults. Find one by hand.';
  const switched = [`bugs.${moment.bugs}`, ...moment.actions.map(({ command }) => command)];
  const used = new Set(switched.filter((command) => /^bugs\../.test(command)));
  const run = new Run({ ...moment, rulesUntil: 0 });
  const end = Math.max(moment.at ?? 0, moment.actions.at(-1)?.at ?? 0) + GRACE_UNITS;
  if (breakIt.goal === 'stall')
    return used.size > 0 ? 'The run must have no further bug.' : whyNoStall(run.advance(end + STALL_UNITS));
  if (used.size !== 1 || !used.has(`bugs.${breakIt.bugs}`))
    return `The run must have the bug ${breakIt.bugs}, and no other.`;
  return whyNoLoss(run.advance(end));
}

function whyNoLoss({ record, end, breach }: Run): string | undefined {
  if (record.frameAt(end).lost.length > 0 || breach?.rule === 'assertion') return undefined;
  const leaders = record.terms.filter(({ epoch }) => epoch > 0).map(({ at }) => leadersOf(record.frameAt(at))[0]!.id);
  return `In this run, no leader lacks a committed write (leaders: ${leaders.join(', then ') || 'nobody'}).`;
}

function whyNoStall(run: Run): string | undefined {
  if (isStalled(run, run.end)) return undefined;
  const frame = run.record.frameAt(run.end);
  return frame.servers.some((view) => reachesQuorum(frame, view))
    ? 'In this run, writes are still committed.'
    : 'In this run, no majority is left, so correct servers would wait too.';
}
