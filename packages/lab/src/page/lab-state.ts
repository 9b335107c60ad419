import type { RandomRunsProgress } from '../run/random-runs.ts';
import { BadLink, formatMoment, parseMoment, rewind, type Command } from '../run/moment-link.ts';
import { FIRST_SCENE, type Player } from '../run/player.ts';
import { LESSONS } from '../texts/lessons.ts';
import { FAULTS, type Fault } from '../texts/suggested-actions.ts';
import { linkOf, routeOf, type Route } from './route.ts';

/** Limits the time step, so that a tab that was hidden resumes where it was. */
const TICK_SECONDS_MAX = 0.25;
/** Browsers reject frequent history updates, so URL changes from the slider are delayed. */
const ADDRESS_DELAY_MS = 300;

/** The state of the page, and the actions that change it. It also updates the browser's history. */
export class Lab {
  readonly #workerUrl: string;
  readonly #listeners = new Set<() => void>();
  #route!: Route;
  #fault: Fault = FAULTS[0];
  #notice = '';
  #randomRuns: (RandomRunsProgress & { readonly bugs: string }) | undefined;
  #worker: Worker | undefined;
  #addressTimer: number | undefined;
  #isTicking = false;

  constructor(workerUrl: string) {
    this.#workerUrl = workerUrl;
    const onAddress = (): void => this.#load(location.hash, location.hash === '' && wantsMotion());
    addEventListener('popstate', onAddress);
    onAddress();
  }

  get route(): Route {
    return this.#route;
  }

  /** Undefined for a story, which has slides instead of a timeline. */
  get player(): Player | undefined {
    return this.#route.kind === 'story' ? undefined : this.#route.player;
  }

  get fault(): Fault {
    return this.#fault;
  }

  /** A message about the user's last action, or an empty string. */
  get notice(): string {
    return this.#notice;
  }

  get randomRuns(): (RandomRunsProgress & { readonly bugs: string }) | undefined {
    return this.#randomRuns;
  }

  /** Calls back after each change, and for each animation frame while the run is playing. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Opens a link. The browser's Back button returns to the moment that is shown now. */
  open(link: string, plays = false): void {
    this.#saveAddress();
    history.pushState(null, '', link);
    this.#load(link, plays);
    scrollTo(0, 0);
  }

  /** Returns to the first scene. In an exercise, its initial bug stays enabled. */
  startOver(): void {
    const setup = this.player?.run.setup;
    const isExercise = setup?.mode === 'calm' && (setup.bugs !== '' || BUILT_IN.asksForStall);
    this.open(
      isExercise ? formatMoment({ ...rewind(setup, 0), actions: [], at: parseMoment(FIRST_SCENE).at }) : '#',
      wantsMotion(),
    );
  }

  choose(fault: Fault): void {
    this.#fault = fault;
    this.#changed();
  }

  /** Applies faults or repairs to the cluster. A paused run stays paused, unless `plays` is set. */
  act(commands: readonly Command[], plays = false): void {
    const { player } = this;
    if (player === undefined) return;
    this.#saveAddress();
    this.#notice = player.act(commands) ?? '';
    if (this.#notice === '') {
      this.#route = { kind: 'play', player };
      this.#endRandomRuns();
      history.pushState(null, '', player.link);
      if (plays || player.isPlaying) player.play();
    }
    this.#changed();
  }

  /** Seeks, plays or pauses the run, and updates the URL. */
  steer(how: (player: Player) => void): void {
    if (this.player !== undefined) how(this.player);
    this.#notice = '';
    this.#saveAddressSoon();
    this.#changed();
  }

  togglePlay(): void {
    const route = this.#route;
    const until = route.kind === 'lesson' ? LESSONS[route.number - 1]!.until : 0;
    this.steer((player) => (player.isPlaying ? player.pause() : player.play(player.at < until ? until : Infinity)));
  }

  /** Steps to the next or previous event of a run, or slide of a story. */
  step(direction: 1 | -1): void {
    const route = this.#route;
    if (route.kind === 'story') {
      this.#route = { ...route, number: Math.min(route.slides.length, Math.max(1, route.number + direction)) };
    }
    this.steer((player) => (direction > 0 ? player.stepOn() : player.stepBack()));
  }

  guess(guess: number): void {
    const route = this.#route;
    if (route.kind !== 'lesson') return;
    this.#route = { ...route, guess };
    this.steer((player) => player.play(LESSONS[route.number - 1]!.until));
  }

  async copyLink(): Promise<void> {
    this.player?.pause();
    this.#saveAddress();
    try {
      await navigator.clipboard.writeText(location.href);
      this.#notice = 'The link to this moment is copied.';
    } catch {
      this.#notice = 'This browser does not allow the page to copy. Copy the link from the address bar.';
    }
    this.#changed();
  }

  startRandomRuns(bugs: string): void {
    this.#endRandomRuns();
    this.#randomRuns = { seed: 0, traceHash: '', faults: 0, outcome: 'running', bugs };
    const worker = (this.#worker = new Worker(this.#workerUrl));
    worker.onmessage = ({ data }: MessageEvent<RandomRunsProgress>) => {
      if (this.#worker !== worker || (data.outcome === 'running' && data.seed % 10 !== 0)) return;
      if (data.outcome !== 'running') worker.terminate();
      this.#randomRuns = { ...data, bugs };
      this.#changed();
    };
    worker.onerror = () => {
      this.#endRandomRuns();
      this.#notice = 'Random runs are not available: the browser did not start the web worker.';
      this.#changed();
    };
    worker.postMessage(bugs);
    this.#changed();
  }

  #endRandomRuns(): void {
    this.#worker?.terminate();
    this.#worker = this.#randomRuns = undefined;
  }

  #load(link: string, plays: boolean): void {
    clearTimeout(this.#addressTimer);
    this.#endRandomRuns();
    this.#notice = '';
    try {
      this.#route = routeOf(link);
    } catch (error) {
      if (!(error instanceof BadLink)) throw error;
      this.#route = routeOf('');
      this.#notice = `This link cannot be played: ${error.message}. Showing the first scene instead.`;
    }
    if (plays) this.player?.play();
    this.#changed();
  }

  #saveAddress(): void {
    clearTimeout(this.#addressTimer);
    history.replaceState(null, '', linkOf(this.#route));
  }

  #saveAddressSoon(): void {
    clearTimeout(this.#addressTimer);
    this.#addressTimer = window.setTimeout(() => this.#saveAddress(), ADDRESS_DELAY_MS);
  }

  /**
   * Notifies the listeners, and requests the next animation frame only while the run is playing.
   */
  #changed(nowMs = performance.now()): void {
    for (const listener of this.#listeners) listener();
    if (this.#isTicking || this.player?.isPlaying !== true) return;
    this.#isTicking = true;
    requestAnimationFrame((nextMs) => {
      this.#isTicking = false;
      this.player?.tick(Math.min(TICK_SECONDS_MAX, Math.max(0, nextMs - nowMs) / 1_000));
      if (this.player?.isPlaying === false) this.#saveAddressSoon();
      this.#changed(nextMs);
    });
  }
}

function wantsMotion(): boolean {
  return !matchMedia('(prefers-reduced-motion: reduce)').matches;
}
