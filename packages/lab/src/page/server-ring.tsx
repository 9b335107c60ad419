/** The ring of servers and their connections, as DOM elements that screen readers can use. */
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { isCut, isCutOff, linesOf, type Frame } from '../run/recorded-frame.ts';
import type { ServerView } from '../run/server-view.ts';
import { pressOf } from '../texts/suggested-actions.ts';
import { describeRole } from '../run/phrases.ts';
import { placeOf, tint } from './ring-geometry.ts';
import type { Lab } from './lab-state.ts';

interface RingProps {
  readonly frame: Frame;
  /** Without `lab`, the ring is not interactive. */
  readonly lab?: Lab | undefined;
  readonly children?: ComponentChildren;
}

export function ServerRing({ frame, lab, children }: RingProps) {
  const lines = useMemo(() => <Lines frame={frame} lab={lab} />, [frame.cuts, frame.servers.length, lab]);
  return (
    <div class="ring">
      {frame.servers.map((view) => (
        <Server key={view.id} view={view} frame={frame} lab={lab} />
      ))}
      {lines}
      {children}
    </div>
  );
}

function Server({ view, frame, lab }: RingProps & { readonly view: ServerView }) {
  const { id, state, role, serving, epoch, patienceTicks = 0 } = view;
  const { x, y } = placeOf(id, frame.servers.length);
  const press = lab && pressOf(frame, view, lab.fault);
  const patience = patienceTicks / (2 * (lab?.player?.run.cluster.settings.ticks.election ?? Infinity));
  return (
    <button
      class={`server ${state} ${role}`}
      style={{ left: `${x}%`, top: `${y}%`, ...tint(serving ? epoch : 0) }}
      aria-label={`Server ${id}, ${describeRole(view)}${isCutOff(frame, id) ? ', cut off' : ''}`}
      title={press?.label}
      disabled={press === undefined}
      onClick={() => lab?.act(press!.commands)}
    >
      <svg viewBox="0 0 100 100" aria-hidden="true">
        {role === 'leading' && <path class="crown" d="M30 9 26-12 39-2 50-18 61-2 74-12 70 9Q50 1 30 9" />}
        <circle class="body" cx="50" cy="50" r="38" />
        {patience > 0 && (
          <circle class="patience" cx="50" cy="50" r="47" pathLength={1} stroke-dasharray={`${patience} 1`} />
        )}
        {state === 'frozen' && <rect class="ice" x="3" y="3" width="94" height="94" rx="14" />}
        {state === 'dead' && <path class="cross" d="M23 23 77 77M77 23 23 77" />}
        <text x="50" y="63">
          {id}
        </text>
      </svg>
      <span>{describeRole(view)}</span>
    </button>
  );
}

/** The connections between servers. They are one tab stop, navigated with the up and down keys. */
function Lines({ frame, lab }: RingProps) {
  return (
    <svg
      class="lines"
      viewBox="0 0 100 100"
      role="toolbar"
      aria-orientation="vertical"
      aria-label="Lines between the servers"
    >
      {linesOf(frame).map(([a, b], index) => {
        const [from, to] = [placeOf(a, frame.servers.length), placeOf(b, frame.servers.length)];
        const path = `M${from.x} ${from.y} ${to.x} ${to.y}`;
        const cut = isCut(frame, a, b);
        const press = (): void => lab?.act([`${cut ? 'mend' : 'cut'}.${a}-${b}`]);
        return (
          <g
            key={path}
            class={cut ? 'cut' : ''}
            role={lab ? 'button' : 'img'}
            tabindex={lab && (index === 0 ? 0 : -1)}
            aria-label={`Line between ${a} and ${b}${cut ? ', cut' : ''}`}
            onClick={press}
            onKeyDown={(event) => onLineKey(event, press)}
          >
            <path class="hit" d={path} />
            <path class="line" d={path} />
            {cut && (
              <path class="scar" d={`M${(from.x + to.x) / 2} ${(from.y + to.y) / 2}m-1.4-1.4 2.8 2.8m0-2.8-2.8 2.8`} />
            )}
          </g>
        );
      })}
    </svg>
  );
}

function onLineKey(event: KeyboardEvent, press: () => void): void {
  const line = event.currentTarget as Element;
  if (event.key === 'Enter' || event.key === ' ') press();
  else if (event.key === 'ArrowDown') (line.nextElementSibling as SVGElement | null)?.focus();
  else if (event.key === 'ArrowUp') (line.previousElementSibling as SVGElement | null)?.focus();
  else return;
  event.preventDefault();
}
