import { UNITS_PER_MS } from '@zkl/simulator/core';
import { tint } from './ring-geometry.ts';
import { useLab, type PlayProps } from './use-lab.ts';

const SPEEDS = { 'Speed ⅓×': 1 / 3, 'Speed 1×': 1, 'Speed 4×': 4 };
const ICONS = {
  back: 'M3 3h2v10H3zM13 3v10L6 8z',
  on: 'M11 3h2v10h-2zM3 3v10l7-5z',
  play: 'M4 2v12l10-6z',
  pause: 'M3 3h4v10H3zM9 3h4v10H9z',
};
/** The timeline grows in steps of this many units, so that it does not rescale constantly. */
const SPAN_STEP = 4_000;

export function TimeBar({ lab, player }: PlayProps) {
  const { isPlaying } = player;
  return (
    <section class="time" aria-label="Time">
      <IconButton icon="back" label="One event back" onClick={() => lab.step(-1)} />
      <IconButton
        icon={isPlaying ? 'pause' : 'play'}
        label={isPlaying ? 'Pause' : 'Play'}
        onClick={() => lab.togglePlay()}
      />
      <IconButton icon="on" label="One event forward" onClick={() => lab.step(1)} />
      <Track lab={lab} player={player} />
      <select
        key={player}
        aria-label="Speed"
        onChange={({ currentTarget }) => (player.speed = Number(currentTarget.value))}
      >
        {Object.entries(SPEEDS).map(([name, speed]) => (
          <option key={name} value={speed} selected={speed === player.speed}>
            {name}
          </option>
        ))}
      </select>
      <button onClick={() => void lab.copyLink()}>Copy link</button>
      <button class="wide" onClick={() => document.querySelector<HTMLElement>('.deeper input')?.focus()}>
        Bugs ↓
      </button>
      <button class="wide" onClick={() => lab.startOver()}>
        Start over
      </button>
    </section>
  );
}

function IconButton({
  icon,
  label,
  onClick,
}: {
  readonly icon: keyof typeof ICONS;
  readonly label: string;
  readonly onClick: () => void;
}) {
  return (
    <button class={icon === 'play' ? 'main' : ''} aria-label={label} title={label} onClick={onClick}>
      <svg viewBox="0 0 16 16" aria-hidden="true">
        <path d={ICONS[icon]} />
      </svg>
    </button>
  );
}

/** The slider, over a band for each leader and a mark for each action. */
function Track({ lab, player }: PlayProps) {
  useLab(lab, (now) => [Math.floor((now.player?.at ?? 0) / 10)]);
  const {
    record: { terms },
    setup,
    end,
    isOver,
  } = player.run;
  const span = isOver ? Math.max(1, end) : (Math.floor(end / SPAN_STEP) + 1) * SPAN_STEP;
  const share = (units: number): string => `${(100 * units) / span}%`;
  return (
    <div class="track">
      {terms.map(
        ({ at, epoch }, index) =>
          epoch > 0 && (
            <i
              key={index}
              style={{ left: share(at), width: share((terms[index + 1]?.at ?? end) - at), ...tint(epoch) }}
            />
          ),
      )}
      {setup.actions.map(({ at }, index) => at <= span && <b key={index} style={{ left: share(at) }} />)}
      <input
        type="range"
        // The slider's right end must not extend the timeline, or a drag would never end.
        max={isOver ? span : span - 1}
        value={Math.floor(player.at)}
        aria-label="Moment"
        aria-valuetext={`${Math.floor(player.at / UNITS_PER_MS)} simulated milliseconds`}
        onInput={({ currentTarget }) => lab.steer(() => player.seek(Number(currentTarget.value)))}
      />
    </div>
  );
}
