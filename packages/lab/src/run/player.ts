import { countUntil, leadersOf, reachesQuorum, type Frame } from './frame.js';
import { ACTIONS_MAX, formatMoment, TIME_MAX, type Deed, type Moment } from './moment.js';
import { Run } from './run.js';

/** Server 5 leads, five writes are kept, and the sixth sets out. */
export const FIRST_SCENE = '#seed=4&at=2130';

const UNITS_PER_SECOND = 130;
/** A random run opens this many events before an invariant is violated. */
const LINES_BEFORE_BREACH = 12;
/** A step forward waits this long for something to happen. */
const STEP_UNITS_MAX = 3_000;

/** A run, and the moment of it that is shown. */
export class Player {
  /** A factor on the usual pace. */
  speed = 1;
  #run: Run;
  #at = 0;
  /** Time runs up to here; undefined while it stands still. */
  #playsUntil: number | undefined;

  /** @throws {BadLink} */
  constructor(moment: Moment) {
    this.#run = new Run(moment);
    if (moment.weather === 'storm') this.#run.advance(TIME_MAX);
    const { breach, record } = this.#run;
    this.#move(moment.at ?? (breach === undefined ? 0 : (record.tale.at(-LINES_BEFORE_BREACH)?.at ?? 0)));
  }

  get run(): Run {
    return this.#run;
  }

  get at(): number {
    return this.#at;
  }

  get frame(): Frame {
    return this.#run.record.frameAt(this.#at);
  }

  get isPlaying(): boolean {
    return this.#playsUntil !== undefined;
  }

  /** The run is over, and its last moment is shown. */
  get isAtEnd(): boolean {
    return this.#run.isOver && this.#at >= this.#run.end;
  }

  get link(): string {
    return formatMoment({ ...this.#run.setup, at: this.#at });
  }

  play(until = Infinity): void {
    this.#playsUntil = this.isAtEnd ? undefined : until;
  }

  pause(): void {
    this.#playsUntil = undefined;
  }

  /** Real time passes. The picture stops when a rule breaks, and when something is forgotten. */
  tick(seconds: number): void {
    const until = this.#playsUntil;
    if (until === undefined) return;
    const { lost } = this.frame;
    this.#move(Math.min(until, this.#at + seconds * this.speed * this.#pace()));
    if (this.isAtEnd || this.#at >= until || (until === Infinity && this.frame.lost !== lost)) this.pause();
  }

  seek(at: number): void {
    this.pause();
    this.#move(at);
  }

  /** Goes to the line of the tale before this moment. */
  stepBack(): void {
    this.seek(this.#run.record.tale.findLast(({ at }) => at < Math.floor(this.#at))?.at ?? 0);
  }

  /** Goes to the next line of the tale. */
  stepOn(): void {
    const run = this.#run;
    const { tale } = run.record;
    const next = countUntil(tale, this.#at);
    while (next === tale.length && !run.isOver && run.end < this.#at + STEP_UNITS_MAX) run.advance(run.end + 1);
    this.seek(tale[next]?.at ?? run.end);
  }

  /** Applies actions at the current moment. Returns an error message if that is not possible. */
  act(deeds: readonly Deed[]): string | undefined {
    if (this.isAtEnd) return 'This run has stopped. Step back to do something else, or start over.';
    if (countUntil(this.#run.setup.actions, this.#at) + deeds.length > ACTIONS_MAX) {
      return `A link holds ${ACTIONS_MAX} actions at most. Go back in time, or start over.`;
    }
    this.#run = this.#run.branch(Math.floor(this.#at), deeds);
    if (this.#run.setup.weather === 'storm') this.#run.advance(TIME_MAX);
    this.#move(this.#at);
    return undefined;
  }

  #move(to: number): void {
    const run = this.#run.advance(to);
    this.#at = Math.max(0, run.isOver ? Math.min(to, run.end) : to);
  }

  /** Units a second. */
  #pace(): number {
    const { setup, record, end } = this.#run;
    if (setup.weather === 'calm') return UNITS_PER_SECOND * (isWaiting(this.frame) ? 3 : 1);
    // Random runs have networks of any speed, so pace them by events: about one per second.
    const next = countUntil(record.tale, this.#at);
    return Math.max(2, (record.tale[next]?.at ?? end) - (record.tale[next - 1]?.at ?? 0));
  }
}

/** Whether the cluster is only waiting for the followers' timeout on a silent leader. */
function isWaiting(frame: Frame): boolean {
  const [leader] = leadersOf(frame);
  if (leader?.state === 'up') return false;
  const able = frame.servers.filter((view) => reachesQuorum(frame, view));
  return able.length > 0 && able.every(({ serving }) => serving);
}
