import { countUntil } from '../run/frame.js';
import type { PlayProps } from './use-lab.js';

const LINES = 6;

/** The newest lines of the tale. Each leads to its moment. */
export function TaleList({ lab, player }: PlayProps) {
  const { tale } = player.run.record;
  const shown: number[] = [];
  for (let index = countUntil(tale, player.at) - 1; index >= 0 && shown.length < LINES; index--) {
    // Of promises in a row only the last is told, so that they do not crowd out the rest.
    if (shown.length === 0 || tale[index]!.kind !== 'promise' || tale[index + 1]!.kind !== 'promise') shown.push(index);
  }
  return (
    <ol class="tale" aria-label="What happened, newest first">
      {shown.map((index) => (
        <li key={index} class={tale[index]!.kind}>
          <button onClick={() => lab.steer(() => player.seek(tale[index]!.at))}>{tale[index]!.text}</button>
        </li>
      ))}
    </ol>
  );
}
