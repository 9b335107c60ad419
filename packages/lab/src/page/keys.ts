import { HANDS, pressOf } from '../words/moves.js';
import type { Lab } from './lab.js';

/** Keys of the whole page. A control that has a use for a key keeps it. */
export function listenToKeys(lab: Lab): void {
  addEventListener('keydown', (event) => {
    const { key, target } = event;
    const isIn = (controls: string): boolean => target instanceof Element && target.matches(controls);
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || isIn('select')) return;
    const frame = lab.player?.frame;
    const server = frame?.servers[Number(key) - 1];
    const hand = HANDS.find((each) => each.key === key.toLowerCase());
    if (key === 'ArrowLeft' || key === 'ArrowRight') lab.step(key === 'ArrowLeft' ? -1 : 1);
    else if (frame === undefined || event.repeat) return;
    else if (key === ' ' && !isIn('button, [type=checkbox]')) lab.togglePlay();
    else if (server !== undefined) lab.act(pressOf(frame, server, lab.hand).deeds);
    else if (hand !== undefined) lab.choose(hand);
    else return;
    event.preventDefault();
  });
}
