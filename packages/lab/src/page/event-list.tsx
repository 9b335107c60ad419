import { countUntil } from '../run/recorded-frame.ts';
import type { PlayProps } from './use-lab.ts';

const LINES = 6;

/** The latest events of the run. Clicking one jumps to its moment. */
export function EventList({ lab, player }: PlayProps) {
  const { eventLog } = player.run.record;
  const shown: number[] = [];
  for (let index = countUntil(eventLog, player.at) - 1; index >= 0 && shown.length < LINES; index--) {
    // Show only the last of consecutive commits, so that they do not crowd out other events.
    if (shown.length === 0 || eventLog[index]!.kind !== 'promise' || eventLog[index + 1]!.kind !== 'promise')
      shown.push(index);
  }
  return (
    <ol class="tale" aria-label="What happened, newest first">
      {shown.map((index) => (
        <li key={index} class={eventLog[index]!.kind}>
          <button onClick={() => lab.steer(() => player.seek(eventLog[index]!.at))}>{eventLog[index]!.text}</button>
        </li>
      ))}
    </ol>
  );
}
