import { useLayoutEffect, useState } from 'preact/hooks';
import type { Player } from '../run/player.ts';
import type { Lab } from './lab-state.ts';

export interface PlayProps {
  readonly lab: Lab;
  readonly player: Player;
}

/** Renders a component again when one of the values that it selects has changed. */
export function useLab(lab: Lab, select: (lab: Lab) => readonly unknown[]): void {
  const [, setSelected] = useState(() => select(lab));
  useLayoutEffect(
    () =>
      lab.subscribe(() => {
        const now = select(lab);
        setSelected((before) => (now.every((value, index) => value === before[index]) ? before : now));
      }),
    [lab],
  );
}
