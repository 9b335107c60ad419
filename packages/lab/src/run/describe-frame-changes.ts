/** Describes the changes between two frames, for the event log. */
import { isCut, isCutOff, linesOf, type Frame } from './recorded-frame.ts';
import type { ServerView } from './server-view.ts';
import { commonLength, writesAfter } from './linked-log-blocks.ts';
import { describeVote, nameWrites } from './phrases.ts';

export interface EventLine {
  readonly at: number;
  readonly kind: 'promise' | 'minor' | 'major' | 'loss';
  readonly text: string;
}

type Report = (kind: EventLine['kind'], text: string) => void;

/** Plainer wording for some of the core's reasons to look for a leader. */
const REASONS: Readonly<Record<string, string>> = {
  'the connection to the leader ended': 'the connection was closed',
  'the leader is silent': 'its leader is not responding',
  'the leader is silent, and another server looks for one': 'its leader is not responding',
  'the quorum is silent': 'it cannot reach a majority',
  'no quorum followed in time': 'too few servers followed it',
  'the elected server no longer stands': 'the server that it voted for has withdrawn',
  'the cluster already exists': 'it has heard from a server with data, so it starts no new cluster',
  'the server asked to lead does not': 'the elected server is not leading',
};

export function describeChanges(before: Frame, now: Frame): EventLine[] {
  const lines: EventLine[] = [];
  const report: Report = (kind, text) => void lines.push({ at: now.at, kind, text });
  if (now.bugs !== before.bugs) report('major', now.bugs === '' ? 'The bug is removed.' : 'A bug is added.');
  if (now.cuts !== before.cuts) {
    reportCuts(before, now, 'cut off', 'Cut', report);
    reportCuts(now, before, 'reconnected', 'Repaired', report);
  }
  for (const view of now.servers) {
    const old = before.servers[view.id - 1]!;
    if (old === view) continue;
    if (old.state !== view.state) report('major', `Server ${view.id} ${describeState(old, view)}.`);
    else reportRole(old, view, report);
    if (view.role === 'leading') reportVoters(old, view, report);
    if (old.last !== view.last) reportDropped(old, view, report);
  }
  if (now.committed.length > before.committed.length) {
    report('promise', `Committed: ${nameWrites(now.committed.slice(before.committed.length))}.`);
  }
  if (now.lost !== before.lost)
    report('loss', `Committed, but lost: ${nameWrites(now.lost.slice(before.lost.length))}.`);
  return lines;
}

/** Describes the connections that are cut in `broken`, but not in `whole`. */
function reportCuts(whole: Frame, broken: Frame, ofServer: string, ofLines: string, report: Report): void {
  const lines = linesOf(broken).filter((line) => isCut(broken, ...line) && !isCut(whole, ...line));
  if (lines.length === 0) return;
  const id = lines[0]!.find((end) => isCutOff(broken, end) && lines.every((line) => line.includes(end)));
  const names = `${lines.length === 1 ? 'line' : 'lines'} ${lines.map((line) => line.join('–')).join(', ')}`;
  report('major', id === undefined ? `${ofLines}: the ${names}.` : `Server ${id} is ${ofServer}.`);
}

function describeState(old: ServerView, { state }: ServerView): string {
  if (state === 'dead') return 'is dead';
  if (state === 'frozen') return 'is frozen, and does not know it';
  return old.state === 'frozen' ? 'wakes up' : 'restarts with the data on its disk';
}

function reportRole(old: ServerView, view: ServerView, report: Report): void {
  const { id, role, vote, epoch, lookingBecause: why } = view;
  if (role !== old.role && role === 'looking')
    report('minor', `Server ${id} looks for a leader: ${REASONS[why] ?? why}.`);
  // Nearly every server begins an election by standing, which is not worth a line.
  if (vote !== (old.vote ?? id) && vote !== undefined) report('minor', `Server ${id} ${describeVote(id, vote)}.`);
  if (role !== old.role && role === 'leading') report('major', `Server ${id} wins the election.`);
  if (old.serving || !view.serving) return;
  if (role === 'leading') report('major', `Server ${id} is the leader${epoch > 1 ? `: epoch ${epoch} starts` : ''}.`);
  else report('minor', `Server ${id} follows ${view.leader!}.`);
}

function reportVoters(old: ServerView, { quorums }: ServerView, report: Report): void {
  const [before, sets] = [old.quorums, quorums].map((one) => one?.sets.map((set) => set.join(', ')));
  if (before === undefined || sets === undefined || before.join(';') === sets.join(';')) return;
  if (sets.length > 1) report('major', `A write needs two majorities: of ${sets.join(' and of ')}.`);
  else report('major', `The voters are ${sets.join()}.`);
}

function reportDropped(old: ServerView, view: ServerView, report: Report): void {
  const dropped = writesAfter(old.last, commonLength(old.last, view.last));
  if (dropped.length === 0) return;
  const names = nameWrites(dropped);
  if (view.state === 'dead') report('major', `Server ${view.id} loses ${names}, which never reached its disk.`);
  else report('major', `Server ${view.id} drops ${names}, which its leader does not have.`);
}
