/** The content below the first screen: the bugs, the lessons, and an explanation of the page. */
import { ALL_CHECKERS } from '@zkl/simulator/core';
import { FIRST_SCENE } from '../run/player.ts';
import { LESSONS } from '../texts/lessons.ts';
import { demonstrationOf, MISTAKES } from '../texts/bug-descriptions.ts';
import type { PlayProps } from './use-lab.ts';

export function LowerSections({ lab, player }: PlayProps) {
  const switchTo = (bugs: string): void => {
    // Only a cluster that is still checked can show which rule the next bug breaks.
    if (player.isAtEnd || (bugs !== '' && !player.isChecked)) lab.open(FIRST_SCENE);
    lab.steer((shown) => shown.pause());
    lab.act([`bugs.${bugs}`]);
    document.querySelector<HTMLElement>('.offers button')?.focus();
    scrollTo(0, 0);
  };
  return (
    <div class="deeper">
      <section>
        <h2>Cannot make them forget? Add a bug.</h2>
        {MISTAKES.map((mistake) => {
          const { bugs, title, knownAs } = mistake;
          const isOn = player.frame.bugs === bugs;
          return (
            <div key={bugs} class="mistake">
              <label>
                <input type="checkbox" checked={isOn} onChange={() => switchTo(isOn ? '' : bugs)} />
                <span>
                  {title} <small>{knownAs}</small>
                </span>
              </label>
              <button aria-label={`Do it for me: ${title}`} onClick={() => lab.open(demonstrationOf(mistake), true)}>
                Do it for me
              </button>
            </div>
          );
        })}
      </section>
      <section>
        <h2>This is the real code</h2>
        <p>
          zkl is a coordination service like ZooKeeper, and uses the same protocol, ZAB. This page runs the protocol’s
          production code. The network, disks and clocks are simulated, and {ALL_CHECKERS.length} rules are checked
          continuously.
        </p>
        <p>
          Press a line to cut it. Press a line or a server again to repair it. Your browser’s Back button undoes an
          action. <kbd>1</kbd> to <kbd>9</kbd> press a server, <kbd>k</kbd> <kbd>c</kbd> <kbd>f</kbd> select the fault,{' '}
          <kbd>←</kbd> <kbd>→</kbd> step, and <kbd>space</kbd> plays or pauses.
        </p>
        <h2>Lessons</h2>
        <ol>
          {LESSONS.map(({ title }, index) => (
            <li key={title}>
              <a href={`#lesson=${index + 1}`} onClick={() => scrollTo(0, 0)}>
                {title}
              </a>
            </li>
          ))}
        </ol>
      </section>
    </div>
  );
}
