/** Maps a URL fragment to what the page shows. */
import { BadLink, fieldsOf, parseMoment, wholeNumber } from '../run/moment.js';
import { FIRST_SCENE, Player } from '../run/player.js';
import { slidesOf, type Slide } from '../run/slides.js';
import { LESSONS } from '../words/lessons.js';

export interface LessonRoute {
  readonly kind: 'lesson';
  readonly player: Player;
  readonly number: number;
  readonly guess?: number;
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
  if (lesson !== null) {
    const number = wholeNumber('lesson', lesson, 1, LESSONS.length);
    return { kind: 'lesson', number, player: new Player(parseMoment(LESSONS[number - 1]!.link)) };
  }
  if (name !== null) {
    if (!Object.hasOwn(BUILT_IN.stories, name)) throw new BadLink('there is no story of this name');
    const slides = slidesOf(BUILT_IN.stories[name]!);
    return { kind: 'story', name, slides, number: wholeNumber('slide', fields.get('slide') ?? '1', 1, slides.length) };
  }
  return { kind: 'play', player: new Player(parseMoment(link.length > 1 ? link : FIRST_SCENE)) };
}

export function linkOf(route: Route): string {
  if (route.kind === 'play') return route.player.link;
  return route.kind === 'lesson' ? `#lesson=${route.number}` : `#story=${route.name}&slide=${route.number}`;
}
