/** The graders that `npm run course` bundles with a student's code. */
import { leadersOf } from '../run/frame.js';
import { BadLink, parseMoment } from '../run/moment.js';
import { Run } from '../run/run.js';
import type { Objection } from './trial.js';

export { gradeChecker } from './checker-grader.js';
export { gradeCommit } from './commit-grader.js';
export { gradeElection } from './election-grader.js';

/** Extra simulated time, because a link may be copied shortly before the write is lost. */
const GRACE_UNITS = 3_000;

/** Checks the first half of an exercise: the linked run must lose a write with only these bugs. */
export function gradeLink(link: string, bugs: string): Objection | undefined {
  const object = (message: string): Objection => ({ rule: 'link', message });
  try {
    const moment = parseMoment(link);
    const switched = [`bugs.${moment.bugs}`, ...moment.actions.map(({ command }) => command)];
    const used = new Set(switched.filter((command) => /^bugs\../.test(command)));
    if (moment.mode === 'storm') return object('this run uses random faults. Find one by hand');
    if (used.size !== 1 || !used.has(`bugs.${bugs}`)) return object(`it must have the bug ${bugs}, and no other`);
    const last = Math.max(moment.at ?? 0, moment.actions.at(-1)?.at ?? 0);
    const { record, end, breach } = new Run({ ...moment, hasRules: false }).advance(last + GRACE_UNITS);
    const isHarmed = record.frameAt(end).lost.length > 0 || breach?.rule === 'assertion';
    if (isHarmed) return undefined;
    const leaders = record.terms.filter(({ epoch }) => epoch > 0).map(({ at }) => leadersOf(record.frameAt(at))[0]!.id);
    return object(`no leader in this run lacks a committed write (leaders: ${leaders.join(', then ') || 'nobody'})`);
  } catch (error) {
    if (error instanceof BadLink) return object(`${error.message}. Pass the whole link, in quotes`);
    throw error;
  }
}
