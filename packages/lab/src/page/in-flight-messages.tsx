import { useLayoutEffect, useRef } from 'preact/hooks';
import type { Lab } from './lab-state.ts';
import { Painter } from './message-painter.ts';

/** The messages in flight. They move in every frame, so they are drawn on a canvas. */
export function Messages({ lab }: { readonly lab: Lab }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useLayoutEffect(() => {
    const element = canvas.current!;
    let painter: Painter | undefined;
    const paint = (): void => {
      const { player } = lab;
      if (player !== undefined)
        painter?.paint(player.run.record.flightsAt(player.at), player.at, player.frame.servers.length);
    };
    const renew = (): void => {
      painter = new Painter(element);
      paint();
    };
    const sizes = new ResizeObserver(renew);
    sizes.observe(element);
    const scheme = matchMedia('(prefers-color-scheme: dark)');
    scheme.addEventListener('change', renew);
    const unsubscribe = lab.subscribe(paint);
    return () => {
      unsubscribe();
      sizes.disconnect();
      scheme.removeEventListener('change', renew);
    };
  }, [lab]);
  return <canvas ref={canvas} aria-hidden="true" />;
}
