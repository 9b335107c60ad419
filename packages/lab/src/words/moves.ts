/** What pressing a server does, and which actions to suggest next. */
import { isCut, isCutOff, leadersOf, linesOf, reachesQuorum, type Frame } from '../run/frame.js';
import type { Deed } from '../run/moment.js';
import type { Player } from '../run/player.js';
import type { ServerView } from '../run/server-view.js';

export const HANDS = [
  { verb: 'kill', name: 'Kill', key: 'k', means: 'The process stops. Its disk is kept.' },
  { verb: 'part', name: 'Cut off', key: 'c', means: 'It keeps running, but cannot reach the other servers.' },
  { verb: 'freeze', name: 'Freeze', key: 'f', means: 'It is paused, and does not notice.' },
] as const;

export type Hand = (typeof HANDS)[number];

export interface Move {
  readonly label: string;
  readonly deeds: readonly Deed[];
}

/** Pressing a faulty server repairs it. Pressing a healthy one applies the selected fault. */
export function pressOf(frame: Frame, view: ServerView, hand: Hand): Move {
  return mendingOf(frame, view) ?? { label: `${hand.name} server ${view.id}`, deeds: [`${hand.verb}.${view.id}`] };
}

/** Suggests up to two actions: repairing the current faults, and a fault for the leader. */
export function suggestMoves({ frame, run, at }: Player): Move[] {
  const mending = mendingOfAll(frame);
  const leader = leadersOf(frame).find((view) => reachesQuorum(frame, view));
  if (leader === undefined) return mending === undefined ? [] : [mending];
  if (mending !== undefined) return [mending, { label: 'Kill the leader too', deeds: [`kill.${leader.id}`] }];
  const used = run.setup.actions
    .filter((action) => action.at <= at)
    .map(({ deed }) => HANDS.findIndex(({ verb }) => deed.startsWith(verb)));
  const hand = HANDS[((used.findLast((index) => index >= 0) ?? -1) + 1) % HANDS.length]!;
  return [{ label: `${hand.name} the leader`, deeds: [`${hand.verb}.${leader.id}`] }];
}

function mendingOf(frame: Frame, { id, state }: ServerView): Move | undefined {
  if (state === 'dead') return { label: `Bring server ${id} back`, deeds: [`start.${id}`] };
  if (state === 'frozen') return { label: `Wake server ${id}`, deeds: [`wake.${id}`] };
  return isCutOff(frame, id) ? { label: `Reconnect server ${id}`, deeds: [`join.${id}`] } : undefined;
}

function mendingOfAll(frame: Frame): Move | undefined {
  const moves = frame.servers.flatMap((view) => mendingOf(frame, view) ?? []);
  const isJoined = (id: number): boolean => moves.some(({ deeds }) => deeds.includes(`join.${id}`));
  for (const [a, b] of linesOf(frame)) {
    if (isCut(frame, a, b) && !isJoined(a) && !isJoined(b))
      moves.push({ label: 'Repair the line', deeds: [`mend.${a}-${b}`] });
  }
  return moves.length > 1 ? { label: 'Repair everything', deeds: moves.flatMap(({ deeds }) => deeds) } : moves[0];
}
