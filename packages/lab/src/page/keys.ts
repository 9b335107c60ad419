import { FAULTS, pressOf } from '../words/moves.js';
import type { Lab } from './lab.js';

/** Handles the page's keyboard shortcuts, except for keys that the focused control uses. */
export function listenToKeys(lab: Lab): void {
  addEventListener('keydown', (event) => {
    const { key, target } = event;
    const isIn = (controls: string): boolean => target instanceof Element && target.matches(controls);
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || isIn('select')) return;
    const frame = lab.player?.frame;
    const server = frame?.servers[Number(key) - 1];
    const fault = FAULTS.find((each) => each.key === key.toLowerCase());
    if (key === 'ArrowLeft' || key === 'ArrowRight') lab.step(key === 'ArrowLeft' ? -1 : 1);
    else if (frame === undefined || event.repeat) return;
    else if (key === ' ' && !isIn('button, [type=checkbox]')) lab.togglePlay();
    else if (server !== undefined) lab.act(pressOf(frame, server, lab.fault).commands);
    else if (fault !== undefined) lab.choose(fault);
    else return;
    event.preventDefault();
  });
}
