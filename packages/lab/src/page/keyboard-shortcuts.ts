import { FAULTS, pressOf } from '../texts/suggested-actions.ts';
import type { Lab } from './lab-state.ts';

/** Handles the page's keyboard shortcuts, except for keys that the focused control uses. */
export function listenToKeys(lab: Lab): void {
  listenToSpace(lab);
  addEventListener('keydown', (event) => {
    const { key } = event;
    if (event.defaultPrevented || hasModifier(event) || isIn(event, 'select')) return;
    const frame = lab.player?.frame;
    const server = frame?.servers[Number(key) - 1];
    const fault = FAULTS.find((each) => each.key === key.toLowerCase());
    if (key === 'ArrowLeft' || key === 'ArrowRight') lab.step(key === 'ArrowLeft' ? -1 : 1);
    else if (frame === undefined || event.repeat) return;
    else if (server !== undefined) lab.act(pressOf(frame, server, lab.fault).commands);
    else if (fault !== undefined) lab.choose(fault);
    else return;
    event.preventDefault();
  });
}

/**
 * Space plays or pauses. It presses a control only if the user has moved the focus there with the
 * keyboard: a click leaves the focus on its control too, but is not meant to be repeated.
 */
function listenToSpace(lab: Lab): void {
  let isFocusFromClick = false;
  addEventListener('pointerdown', () => (isFocusFromClick = true));
  const onKey = (event: KeyboardEvent): void => {
    if (event.key === 'Tab') isFocusFromClick = false;
    if (event.key !== ' ' || hasModifier(event) || lab.player === undefined) return;
    if (!isFocusFromClick && isIn(event, 'button, [role=button], [type=checkbox], select')) return;
    event.preventDefault();
    event.stopPropagation();
    if (!event.repeat) lab.togglePlay();
  };
  addEventListener('keydown', onKey, { capture: true });
}

function hasModifier({ ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  return ctrlKey || metaKey || altKey;
}

function isIn({ target }: Event, controls: string): boolean {
  return target instanceof Element && target.matches(controls);
}
