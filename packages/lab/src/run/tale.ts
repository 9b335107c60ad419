/** What happened between two frames, in words. */
import { isCut, isCutOff, linesOf, type Frame } from './frame.js';
import type { ServerView } from './server-view.js';
import { commonLength, writesAfter } from './writes.js';
import { nameWrites } from './phrases.js';

export interface TaleLine {
  readonly at: number;
  readonly kind: 'promise' | 'minor' | 'major' | 'loss';
  readonly text: string;
}

type Tell = (kind: TaleLine['kind'], text: string) => void;

/** The reasons of the core that need plainer words. */
const REASONS: Readonly<Record<string, string>> = {
  'the connection to the leader ended': 'the connection was closed',
  'the leader is silent': 'its leader is not responding',
  'the leader is silent, and another server looks for one': 'its leader is not responding',
  'the quorum is silent': 'it cannot reach a majority',
  'no quorum followed in time': 'too few servers followed it',
  'the server asked to lead does not': 'the elected server is not leading',
};

export function tellChanges(before: Frame, now: Frame): TaleLine[] {
  const lines: TaleLine[] = [];
  const tell: Tell = (kind, text) => void lines.push({ at: now.at, kind, text });
  if (now.bugs !== before.bugs) tell('major', now.bugs === '' ? 'The bug is removed.' : 'A bug is added.');
  if (now.cuts !== before.cuts) {
    tellCuts(before, now, 'cut off', 'Cut', tell);
    tellCuts(now, before, 'reconnected', 'Repaired', tell);
  }
  for (const view of now.servers) {
    const old = before.servers[view.id - 1]!;
    if (old === view) continue;
    if (old.state !== view.state) tell('major', `Server ${view.id} ${describeState(old, view)}.`);
    else tellRole(old, view, tell);
    if (view.role === 'leading') tellVoters(old, view, tell);
    if (old.last !== view.last) tellDropped(old, view, tell);
  }
  if (now.promised.length > before.promised.length) {
    tell('promise', `The clients are promised ${nameWrites(now.promised.slice(before.promised.length))}.`);
  }
  if (now.lost !== before.lost)
    tell('loss', `Promised and forgotten: ${nameWrites(now.lost.slice(before.lost.length))}.`);
  return lines;
}

/** Tells of the lines that are cut in `broken` and not in `whole`. */
function tellCuts(whole: Frame, broken: Frame, ofServer: string, ofLines: string, tell: Tell): void {
  const lines = linesOf(broken).filter((line) => isCut(broken, ...line) && !isCut(whole, ...line));
  if (lines.length === 0) return;
  const id = lines[0]!.find((end) => isCutOff(broken, end) && lines.every((line) => line.includes(end)));
  const names = `${lines.length === 1 ? 'line' : 'lines'} ${lines.map((line) => line.join('–')).join(', ')}`;
  tell('major', id === undefined ? `${ofLines}: the ${names}.` : `Server ${id} is ${ofServer}.`);
}

function describeState(old: ServerView, { state }: ServerView): string {
  if (state === 'dead') return 'is dead';
  if (state === 'frozen') return 'is frozen, and does not know it';
  return old.state === 'frozen' ? 'wakes up' : 'restarts with the data on its disk';
}

function tellRole(old: ServerView, view: ServerView, tell: Tell): void {
  const { id, role, vote, epoch, lookingBecause: why } = view;
  if (role !== old.role && role === 'looking')
    tell('minor', `Server ${id} looks for a leader: ${REASONS[why] ?? why}.`);
  if (vote !== old.vote && vote !== undefined && vote !== id) tell('minor', `Server ${id} votes for ${vote}.`);
  if (role !== old.role && role === 'leading') tell('major', `Server ${id} wins the election.`);
  if (old.serving || !view.serving) return;
  if (role === 'leading') tell('major', `Server ${id} leads${epoch > 1 ? `: epoch ${epoch} starts` : ''}.`);
  else tell('minor', `Server ${id} follows ${view.leader!}.`);
}

function tellVoters(old: ServerView, { quorums }: ServerView, tell: Tell): void {
  const [before, sets] = [old.quorums, quorums].map((one) => one?.sets.map((set) => set.join(', ')));
  if (before === undefined || sets === undefined || before.join(';') === sets.join(';')) return;
  if (sets.length > 1) tell('major', `A write needs two majorities: of ${sets.join(' and of ')}.`);
  else tell('major', `The voters are ${sets.join()}.`);
}

function tellDropped(old: ServerView, view: ServerView, tell: Tell): void {
  const dropped = writesAfter(old.last, commonLength(old.last, view.last));
  if (dropped.length === 0) return;
  const names = nameWrites(dropped);
  if (view.state === 'dead') tell('major', `Server ${view.id} loses ${names}, which never reached its disk.`);
  else tell('major', `Server ${view.id} drops ${names}, which its leader does not have.`);
}
