/** Maps a URL fragment to what the page shows. */
import { PLANTED_BUGS } from '@zkl/simulator/core';
import { allowOnly, BadLink, fieldsOf, parseMoment, TIME_MAX, wholeNumber, type Setup } from '../run/moment-link.ts';
import { FIRST_SCENE, Player } from '../run/player.ts';
import { switchesOf } from '../run/simulator-settings.ts';
import { slidesOf, type Slide } from '../run/scenario-slides.ts';
import { LESSONS } from '../texts/lessons.ts';

export interface LessonRoute {
  readonly kind: 'lesson';
  readonly player: Player;
  readonly number: number;
  /** The index of the answer that the reader has chosen. */
  readonly guess?: number | undefined;
}

export interface StoryRoute {
  readonly kind: 'story';
  readonly name: string;
  readonly slides: readonly Slide[];
  readonly number: number;
}

export type Route = { readonly kind: 'play'; readonly player: Player } | LessonRoute | StoryRoute;

/** @throws {BadLink} */
export function routeOf(link: string): Route {
  const fields = fieldsOf(link);
  const [lesson, name] = [fields.get('lesson'), fields.get('story')];
  if (lesson !== null) return lessonOf(wholeNumber('lesson', lesson, 1, LESSONS.length), fields);
  if (name !== null) {
    allowOnly(fields, ['story', 'slide']);
    if (!Object.hasOwn(BUILT_IN.stories, name)) throw new BadLink('there is no story of this name');
    const slides = slidesOf(BUILT_IN.stories[name]!);
    return { kind: 'story', name, slides, number: wholeNumber('slide', fields.get('slide') ?? '1', 1, slides.length) };
  }
  const moment = parseMoment(link.length > 1 ? link : FIRST_SCENE);
  checkBugs(moment);
  return { kind: 'play', player: new Player(moment) };
}

/** Accepts the simulator's bugs and every switch in the core: `vopr` prints links for both. */
function checkBugs({ bugs, actions }: Setup): void {
  const known = [...PLANTED_BUGS.flatMap(({ switches }) => switches), ...BUILT_IN.switches];
  const later = actions.flatMap(({ command }) => /^bugs\.(.*)/.exec(command)?.[1] ?? []);
  const unknown = [bugs, ...later].flatMap((each) => [...switchesOf(each)]).find((name) => !known.includes(name));
  if (unknown !== undefined) throw new BadLink(`the lab has no bug "${unknown.slice(0, 40)}"`);
}

function lessonOf(number: number, fields: URLSearchParams): LessonRoute {
  allowOnly(fields, ['lesson', 'guess', 'at']);
  const { link, answers } = LESSONS[number - 1]!;
  const [guess, at] = [fields.get('guess'), fields.get('at')];
  const player = new Player(parseMoment(link));
  if (at !== null) player.seek(wholeNumber('at', at, 0, TIME_MAX));
  return {
    kind: 'lesson',
    number,
    player,
    guess: guess === null ? undefined : wholeNumber('guess', guess, 1, answers.length) - 1,
  };
}

export function linkOf(route: Route): string {
  if (route.kind === 'play') return route.player.link;
  if (route.kind === 'story') return `#story=${route.name}&slide=${route.number}`;
  const { number, guess, player } = route;
  return `#lesson=${number}${guess === undefined ? '' : `&guess=${guess + 1}`}&at=${Math.floor(player.at)}`;
}
