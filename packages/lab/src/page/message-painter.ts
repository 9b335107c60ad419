import type { Flight } from '../run/recorded-frame.ts';
import { colourOf, placeOf, type Point } from './ring-geometry.ts';

/** All lengths are in percent of the ring's width. A message leaves a server at its edge. */
const SERVER_RADIUS = 8;
/** How far messages are drawn to the right of their line. */
const LANE = 1.3;
const SPRITE_SIZE = 6;
const SPRITES_MAX = 256;

/**
 * Paints messages on a canvas of one size, in one colour scheme. Each sprite is drawn only once.
 */
export class Painter {
  readonly #context: CanvasRenderingContext2D;
  readonly #style: CSSStyleDeclaration;
  readonly #sprites = new Map<string, HTMLCanvasElement>();
  readonly #scale: number;

  constructor(canvas: HTMLCanvasElement) {
    canvas.width = canvas.height = Math.max(1, Math.round(canvas.clientWidth * devicePixelRatio));
    this.#scale = canvas.width / 100;
    this.#context = canvas.getContext('2d')!;
    this.#style = getComputedStyle(canvas);
  }

  paint(flights: readonly Flight[], at: number, servers: number): void {
    const context = this.#context;
    const pixel = (centre: number): number => Math.round((centre - SPRITE_SIZE / 2) * this.#scale);
    context.clearRect(0, 0, context.canvas.width, context.canvas.height);
    for (const flight of flights) {
      const share = (at - flight.at) / (flight.endsAt - flight.at);
      const { x, y } = between(
        placeOf(flight.from, servers),
        placeOf(flight.to, servers),
        flight.isBlocked ? share / 2 : share,
      );
      context.globalAlpha = flight.isBlocked ? 1 - share ** 3 : 1;
      context.drawImage(this.#spriteOf(flight), pixel(x), pixel(y));
    }
  }

  #spriteOf(flight: Flight): HTMLCanvasElement {
    const key = `${flight.shape} ${flight.label} ${flight.epoch}`;
    const known = this.#sprites.get(key);
    if (known !== undefined) return known;
    const sprite = document.createElement('canvas');
    sprite.width = sprite.height = Math.ceil(SPRITE_SIZE * this.#scale);
    const context = sprite.getContext('2d')!;
    context.setTransform(this.#scale, 0, 0, this.#scale, sprite.width / 2, sprite.height / 2);
    this.#draw(context, flight);
    if (this.#sprites.size >= SPRITES_MAX) this.#sprites.clear();
    this.#sprites.set(key, sprite);
    return sprite;
  }

  #draw(context: CanvasRenderingContext2D, { shape, label, epoch }: Flight): void {
    context.fillStyle = context.strokeStyle = this.#style.getPropertyValue(colourOf(epoch));
    if (shape === 'tick') {
      context.lineWidth = 0.8;
      context.lineCap = context.lineJoin = 'round';
      return context.stroke(new Path2D('M-1.5 0-.4 1.1 1.5-1.2'));
    }
    if (shape === 'write') context.roundRect(-2.6, -2.6, 5.2, 5.2, 0.9);
    else context.arc(0, 0, { vote: 2, talk: 0.9, beat: 0.4 }[shape], 0, 2 * Math.PI);
    context.fill();
    context.fillStyle = this.#style.getPropertyValue('--paper');
    context.scale(0.1, 0.1);
    context.font = '700 30px system-ui, sans-serif';
    context.textAlign = 'center';
    context.fillText(label, 0, 11, 44);
  }
}

function between(from: Point, to: Point, share: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const [dx, dy] = [(to.x - from.x) / length, (to.y - from.y) / length];
  const along = SERVER_RADIUS + (length - 2 * SERVER_RADIUS) * share;
  return { x: from.x + dx * along - dy * LANE, y: from.y + dy * along + dx * LANE };
}
