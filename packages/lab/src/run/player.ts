import { countUntil, leadersOf, reachesQuorum, type Frame } from './recorded-frame.ts';
import { ACTIONS_MAX, formatMoment, TIME_MAX, type Command, type Moment } from './moment-link.ts';
import { Run } from './run.ts';

/** The opening scene: server 5 leads, five writes are committed, and the sixth is being sent. */
export const FIRST_SCENE = '#seed=4&at=2130';

const UNITS_PER_SECOND = 130;
/** A random run opens this many events before an invariant is violated. */
const LINES_BEFORE_BREACH = 12;
/** How far a step forward searches for the next event. */
const STEP_UNITS_MAX = 3_000;

/** Plays a run, and tracks the moment that is shown. */
export class Player {
  /** The playback speed; 1 is normal. */
  speed = 1;
  #run: Run;
  #at = 0;
  /** The time at which playback stops; undefined while it is paused. */
  #playsUntil: number | undefined;

  /** @throws {BadLink} */
  constructor(moment: Moment) {
    this.#run = new Run(moment);
    if (moment.mode === 'storm') this.#run.advance(TIME_MAX);
    const { breach, record } = this.#run;
    this.#move(moment.at ?? (breach === undefined ? 0 : (record.eventLog.at(-LINES_BEFORE_BREACH)?.at ?? 0)));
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

  /** Whether the invariants are checked at the moment that is shown. */
  get isChecked(): boolean {
    return this.#run.isCheckedAt(this.#at);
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

  /** Advances playback by some real time. It pauses when a rule is violated or a write is lost. */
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

  /** Goes to the previous event in the event log. */
  stepBack(): void {
    this.seek(this.#run.record.eventLog.findLast(({ at }) => at < Math.floor(this.#at))?.at ?? 0);
  }

  /** Goes to the next event in the event log. */
  stepOn(): void {
    const run = this.#run;
    const { eventLog } = run.record;
    const next = countUntil(eventLog, this.#at);
    while (next === eventLog.length && !run.isOver && run.end < this.#at + STEP_UNITS_MAX) run.advance(run.end + 1);
    this.seek(eventLog[next]?.at ?? run.end);
  }

  /** Applies actions at the current moment. Returns an error message if that is not possible. */
  act(commands: readonly Command[]): string | undefined {
    if (this.isAtEnd) return 'This run has stopped. Step back to do something else, or start over.';
    if (countUntil(this.#run.setup.actions, this.#at) + commands.length > ACTIONS_MAX) {
      return `A link holds ${ACTIONS_MAX} actions at most. Go back in time, or start over.`;
    }
    this.#run = this.#run.branch(Math.floor(this.#at), commands);
    if (this.#run.setup.mode === 'storm') this.#run.advance(TIME_MAX);
    this.#move(this.#at);
    return undefined;
  }

  #move(to: number): void {
    const run = this.#run.advance(to);
    this.#at = Math.max(0, run.isOver ? Math.min(to, run.end) : to);
  }

  /** The playback rate, in units of virtual time per second. */
  #pace(): number {
    const { setup, record, end } = this.#run;
    if (setup.mode === 'calm') return UNITS_PER_SECOND * (isWaiting(this.frame) ? 3 : 1);
    // Random runs have networks of any speed, so pace them by events: about one per second.
    const next = countUntil(record.eventLog, this.#at);
    return Math.max(2, (record.eventLog[next]?.at ?? end) - (record.eventLog[next - 1]?.at ?? 0));
  }
}

/** Whether the cluster is only waiting for the followers' timeout on a silent leader. */
function isWaiting(frame: Frame): boolean {
  const [leader] = leadersOf(frame);
  if (leader?.state === 'up') return false;
  const able = frame.servers.filter((view) => reachesQuorum(frame, view));
  return able.length > 0 && able.every(({ serving }) => serving);
}
