/** What lessons and mistakes say must happen when their links are played. */
import { expect, it } from 'vitest';
import { parseMoment } from '../run/moment.js';
import { Player } from '../run/player.js';
import { headlineOf } from './headline.js';
import { LESSONS } from './lessons.js';
import { demonstrationOf, MISTAKES } from './mistakes.js';
import { describeRole } from '../run/phrases.js';
import { cellsOf } from '../run/server-view.js';

/** The headline, `promised ABC`, and a line like `5 leads ABCd`. Small letters are not kept yet. */
function picture(player: Player): string[] {
  const { servers, promised } = player.frame;
  const rows = servers.map((view) => {
    const log = cellsOf(view).map(({ write, state }) => (state === 'kept' ? write.label : write.label.toLowerCase()));
    return `${view.id} ${describeRole(view)} ${log.join('')}`;
  });
  return [headlineOf(player).title, `promised ${promised.map(({ label }) => label).join('')}.`, ...rows];
}

function watch(player: Player, until?: number): Player {
  player.play(until);
  for (let seconds = 0; player.isPlaying && seconds < 30; seconds += 0.1) player.tick(0.1);
  expect(player.isPlaying).toBe(false);
  return player;
}

const TRUTHS: Record<string, [asked: string[], answer: string, shown: string[]]> = {
  'A majority': [['5 leads', 'promised ABCDE.'], 'It continues', ['1 dead', '2 dead', '5 leads', 'promised ABCDEFGH']],
  'Half-way': [['promised ABCDE.', '4 follows ABCDEf'], 'It is kept', ['5 dead', '4 leads ABCDEFG']],
  Alone: [['5 leads ABCDEfgh'], 'They are dropped', ['5 follows ABCDEFI', 'promised ABCDEI']],
  'Two halves': [['5 leads'], 'The three others', ['3 leads ABCDEFI', '4 votes', '5 votes', 'promised ABCDEI']],
  'Two leaders': [
    ['Two servers believe', '5 frozen', '4 leads'],
    'Only 4 can',
    ['4 leads ABCDEFGHJL', 'promised ABCDEFGHJL.'],
  ],
  'Who should lead': [['3 dead', '4 dead', '5 dead'], 'Server 2', ['2 leads', '4 follows ABCDEFGHI']],
  'Power cut': [['promised ABCDEF.', '5 leads ABCDEFg'], 'Everything promised', ['Nothing is lost', '5 leads ABCDEF']],
  'Alone, with a bug': [['5 leads', 'promised ABCDEFG.'], 'It is forgotten', ['They forgot G.', '4 leads ABCDEFI']],
  'Who should lead, with a bug': [
    ['4 dead'],
    'It tells the others to forget',
    ['4 is elected', 'Leader 4 forgot F, G, H, I.'],
  ],
  'Changing the voters': [
    ['1 observes', '2 observes', '3 follows', '5 leads'],
    'Two of three are enough',
    ['Nothing is lost', '3 dead', '5 leads', 'promised ABCDEFGHIJKLMNO'],
  ],
  'Changing the voters too late': [
    ['1 follows', '5 leads', 'promised ABCDE.'],
    'The change fails',
    ['No majority is left', '4 votes', '5 votes', 'promised ABCDE'],
  ],
};

it.each(LESSONS)('the lesson $title tells the truth', ({ title, link, until, answers, right }) => {
  const [asked, answer, shown] = TRUTHS[title]!;
  const player = new Player(parseMoment(link));
  for (const fact of asked) expect(picture(player).join('\n')).toContain(fact);
  expect(answers[right]).toBe(answer);
  watch(player, until);
  for (const fact of shown) expect(picture(player).join('\n')).toContain(fact);
});

it('a change of voters is narrated in two steps, and is rejected in a storm', () => {
  const { tale } = new Player(parseMoment('#seed=4&do=1540:voters.345&at=2600')).run.record;
  expect(tale.map(({ text }) => text).filter((text) => /voters|majorities/.test(text))).toEqual([
    'A write needs two majorities: of 1, 2, 3, 4, 5 and of 3, 4, 5.',
    'The voters are 3, 4, 5.',
  ]);
  expect(() => new Player(parseMoment('#storm=4&do=1400:voters.1'))).toThrow('its own membership changes');
});

it.each(MISTAKES)('$bugs stops the picture and does harm, and the same hands alone do none', (mistake) => {
  const moment = parseMoment(demonstrationOf(mistake));
  const { title, text } = headlineOf(watch(new Player(moment)));
  expect(title).toMatch(/^Stop!/);
  expect(text).toMatch(/That is not a majority|orders it to drop/);
  expect(headlineOf(watch(new Player({ ...moment, hasRules: false }))).title).toMatch(/(They|Leader 4) forgot/);
  expect(headlineOf(new Player({ ...moment, actions: moment.actions.slice(1), at: 6_000 })).title).toMatch(
    /Nothing is lost/,
  );
});
