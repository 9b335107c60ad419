/** Positions in the ring of servers, in percent of its width, and the colours of epochs. */
import { CLIENTS } from '../run/recorded-frame.ts';

export interface Point {
  readonly x: number;
  readonly y: number;
}

const CENTRE: Point = { x: 50, y: 50 };
const RADIUS = 37;
const COLOURS = 6;

/** Server 1 is at the top, and the clients are in the middle. */
export function placeOf(id: number, servers: number): Point {
  if (id === CLIENTS) return CENTRE;
  const angle = ((id - 1) / servers) * 2 * Math.PI;
  return { x: CENTRE.x + RADIUS * Math.sin(angle), y: CENTRE.y - RADIUS * Math.cos(angle) };
}

/** The name of the CSS variable that holds an epoch's colour. */
export function colourOf(epoch: number): string {
  return epoch === 0 ? '--muted' : `--epoch-${((epoch - 1) % COLOURS) + 1}`;
}

/** A style that gives an element an epoch's colour. */
export function tint(epoch: number): Record<string, string> {
  return { '--colour': `var(${colourOf(epoch)})` };
}
