/** The headline, and the buttons for suggested actions. */
import { stormFragment } from '@zkl/simulator/core';
import { RANDOM_SEEDS } from '../run/random-runs.ts';
import { formatMoment } from '../run/moment-link.ts';
import type { Player } from '../run/player.ts';
import { isStalled } from '../run/detect-stall.ts';
import { headlineOf, stallHeadlineOf, type Headline } from '../texts/headline.ts';
import { LESSONS } from '../texts/lessons.ts';
import { demonstrationOf, MISTAKES } from '../texts/bug-descriptions.ts';
import { suggestMoves } from '../texts/suggested-actions.ts';
import type { Lab } from './lab-state.ts';
import type { LessonRoute } from './route.ts';

type Offer = readonly [label: string, press: () => void];

interface HeadProps extends Headline {
  readonly above?: string | undefined;
  readonly offers: readonly Offer[];
  /** The invariants are not checked at this moment. */
  readonly isUnchecked?: boolean;
  /** The buttons are answers to a question, so none is highlighted. */
  readonly isQuestion?: boolean;
  /** The text changes too often to be read aloud. */
  readonly isBusy?: boolean;
}

export function HeadlineBar({ above, title, text, isAlarm, offers, isUnchecked, isQuestion, isBusy }: HeadProps) {
  return (
    <section class={isAlarm ? 'head alarm' : 'head'}>
      <div role="status" aria-busy={isBusy}>
        {above !== undefined && <small>{above}</small>}
        {isUnchecked === true && <small class="unchecked">Checks are off</small>}
        <h2>{title}</h2>
        <p>{text}</p>
      </div>
      <div class="offers">
        {/** The buttons are keyed by their index, so the focus stays when a label changes. */}
        {offers.map(([label, press], index) => (
          <button key={index} class={index === 0 && !isQuestion ? 'main' : ''} onClick={press}>
            {label}
          </button>
        ))}
      </div>
    </section>
  );
}

export function playHead(lab: Lab, player: Player): HeadProps {
  if (lab.randomRuns !== undefined) return randomRunsHead(lab, lab.randomRuns);
  const { mode, seed } = player.run.setup;
  const ahead = player.run.breach === undefined || player.isAtEnd ? '' : '. It will break a rule.';
  const above = mode === 'storm' ? `Run ${seed}, with random faults${ahead}` : undefined;
  const headline = BUILT_IN.asksForStall ? stallHeadlineOf(player) : headlineOf(player);
  return { ...headline, above, offers: offersOf(lab, player) };
}

function offersOf(lab: Lab, player: Player): Offer[] {
  const { run, frame, at } = player;
  const { setup, breach } = run;
  const restart: Offer = ['Start over', () => lab.startOver()];
  const time: Offer = [player.isPlaying ? 'Stop the clock' : 'Start the clock', () => lab.togglePlay()];
  const isGoalReached = BUILT_IN.asksForStall ? isStalled(run, at) : frame.lost.length > 0;
  if (isGoalReached) return [['Copy a link to this', () => void lab.copyLink()], restart];
  if (player.isAtEnd) {
    const back: Offer = ['Step back', () => lab.step(-1)];
    if (!player.isChecked || breach === undefined || ['assertion', 'error', 'liveness'].includes(breach.rule))
      return [restart, back];
    return [
      ['Continue, and see the damage', () => lab.open(formatMoment({ ...setup, rulesUntil: at, at }), true)],
      back,
    ];
  }
  const isExercise = setup.bugs !== '' || BUILT_IN.asksForStall;
  if (setup.mode === 'storm' || isExercise || setup.actions.some((action) => action.at > at)) return [time, restart];
  const moves = suggestMoves(player).map(({ label, commands }): Offer => [label, () => lab.act(commands, true)]);
  const randomRuns: Offer = [`Try ${count(RANDOM_SEEDS)} random runs`, () => lab.startRandomRuns(frame.bugs)];
  const mistake = MISTAKES.find(({ bugs }) => bugs === frame.bugs);
  const offers: Offer[] =
    mistake === undefined
      ? [...moves, randomRuns]
      : [['Do it for me', () => lab.open(demonstrationOf(mistake), true)], randomRuns];
  // Before the first action, suggest a fault rather than the clock button, even while paused.
  if (player.isPlaying || setup.actions.length === 0) return offers.slice(0, 2);
  return [time, mistake === undefined ? offers[0]! : randomRuns];
}

function randomRunsHead(lab: Lab, { seed, faults, outcome, bugs }: NonNullable<Lab['randomRuns']>): HeadProps {
  const text = `${count(seed)} other ${seed === 1 ? 'cluster has' : 'clusters have'} gone through ${count(faults)} crashes, cuts, freezes and broken disks, here in your browser.`;
  const back: Offer = ['Back to my cluster', () => lab.open(lab.player!.link, true)];
  if (outcome === 'running') return { title: 'Trying random faults …', text, isBusy: true, offers: [back] };
  if (outcome === 'held') {
    const flaw: Offer = ['Now add a bug', () => lab.open(demonstrationOf(MISTAKES[0]!), true)];
    return { title: 'Nothing was lost.', text, offers: [flaw, back] };
  }
  const link = stormFragment(seed, { ...BUILT_IN, bugs });
  const watch: Offer = ['Watch how', () => lab.open(link, true)];
  return { title: `Random run ${seed} broke a rule.`, text, isAlarm: true, offers: [watch, back] };
}

export function lessonHead(lab: Lab, { number, guess, player }: LessonRoute): HeadProps {
  const { title, question, situation, answers, right, why, until } = LESSONS[number - 1]!;
  const above = `Lesson ${number} of ${LESSONS.length}: ${title}`;
  if (guess === undefined) {
    const offers = answers.map((answer, index): Offer => [answer, () => lab.guess(index)]);
    return { above, title: question, text: situation, offers, isQuestion: true };
  }
  if (player.at < until && !player.isAtEnd) {
    const skip: Offer = ['Skip to the answer', () => lab.steer(() => player.seek(until))];
    return {
      above,
      title: question,
      text: `You said: “${answers[guess]!}”. Watch. ${headlineOf(player).title}`,
      offers: [skip],
      isQuestion: true,
    };
  }
  const next: Offer =
    number < LESSONS.length
      ? ['Next lesson', () => lab.open(`#lesson=${number + 1}`)]
      : ['Done. Play freely', () => lab.open('#', true)];
  const offers: Offer[] = [
    next,
    ['Repeat', () => lab.open(`#lesson=${number}`)],
    ['Continue by hand', () => lab.open(player.link, true)],
  ];
  const verdict = guess === right ? 'You guessed right.' : 'You guessed wrong. The answer:';
  return { above, title: `${verdict} ${answers[right]!}.`, text: why, offers };
}

function count(number: number): string {
  // `toLocaleString` would load locale data, which delays the first frame.
  return String(number).replace(/\B(?=(\d{3})+$)/g, ',');
}
