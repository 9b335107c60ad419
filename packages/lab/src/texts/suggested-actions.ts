/** What pressing a server does, and which actions to suggest next. */
import { isCut, isCutOff, leadersOf, linesOf, reachesQuorum, type Frame } from '../run/recorded-frame.ts';
import type { Command } from '../run/moment-link.ts';
import type { Player } from '../run/player.ts';
import type { ServerView } from '../run/server-view.ts';

export const FAULTS = [
  { verb: 'kill', name: 'Kill', key: 'k', means: 'The process stops. Its disk is kept.' },
  { verb: 'part', name: 'Cut off', key: 'c', means: 'It keeps running, but cannot reach the other servers.' },
  { verb: 'freeze', name: 'Freeze', key: 'f', means: 'It is paused, and does not notice.' },
] as const;

export type Fault = (typeof FAULTS)[number];

export interface Move {
  readonly label: string;
  readonly commands: readonly Command[];
}

/** Pressing a faulty server repairs it. Pressing a healthy one applies the selected fault. */
export function pressOf(frame: Frame, view: ServerView, fault: Fault): Move {
  return repairOf(frame, view) ?? { label: `${fault.name} server ${view.id}`, commands: [`${fault.verb}.${view.id}`] };
}

/** Suggests up to two actions: repairing the current faults, and a fault for the leader. */
export function suggestMoves({ frame, run, at }: Player): Move[] {
  const repair = repairOfAll(frame);
  const leader = leadersOf(frame).find((view) => reachesQuorum(frame, view));
  if (leader === undefined) return repair === undefined ? [] : [repair];
  if (repair !== undefined) return [repair, { label: 'Kill the leader too', commands: [`kill.${leader.id}`] }];
  const used = run.setup.actions
    .filter((action) => action.at <= at)
    .map(({ command }) => FAULTS.findIndex(({ verb }) => command.startsWith(verb)));
  const fault = FAULTS[((used.findLast((index) => index >= 0) ?? -1) + 1) % FAULTS.length]!;
  return [{ label: `${fault.name} the leader`, commands: [`${fault.verb}.${leader.id}`] }];
}

function repairOf(frame: Frame, { id, state }: ServerView): Move | undefined {
  if (state === 'dead') return { label: `Bring server ${id} back`, commands: [`start.${id}`] };
  if (state === 'frozen') return { label: `Wake server ${id}`, commands: [`wake.${id}`] };
  return isCutOff(frame, id) ? { label: `Reconnect server ${id}`, commands: [`join.${id}`] } : undefined;
}

function repairOfAll(frame: Frame): Move | undefined {
  const moves = frame.servers.flatMap((view) => repairOf(frame, view) ?? []);
  const isJoined = (id: number): boolean => moves.some(({ commands }) => commands.includes(`join.${id}`));
  for (const [a, b] of linesOf(frame)) {
    if (isCut(frame, a, b) && !isJoined(a) && !isJoined(b))
      moves.push({ label: 'Repair the line', commands: [`mend.${a}-${b}`] });
  }
  return moves.length > 1
    ? { label: 'Repair everything', commands: moves.flatMap(({ commands }) => commands) }
    : moves[0];
}
