/** Checks that the lessons and the bug demonstrations show what their texts claim. */
import { expect, it } from 'vitest';
import { parseMoment } from '../run/moment-link.ts';
import { Player } from '../run/player.ts';
import { headlineOf } from './headline.ts';
import { LESSONS } from './lessons.ts';
import { demonstrationOf, MISTAKES } from './bug-descriptions.ts';
import { describeRole } from '../run/phrases.ts';
import { cellsOf } from '../run/server-view.ts';

/** The headline, `committed ABC`, and lines like `5 leader ABCd`. Lower case is uncommitted. */
function picture(player: Player): string[] {
  const { servers, committed } = player.frame;
  const rows = servers.map((view) => {
    const log = cellsOf(view).map(({ write, state }) => (state === 'kept' ? write.label : write.label.toLowerCase()));
    return `${view.id} ${describeRole(view)} ${log.join('')}`;
  });
  return [headlineOf(player).title, `committed ${committed.map(({ label }) => label).join('')}.`, ...rows];
}

function watch(player: Player, until?: number): Player {
  player.play(until);
  for (let seconds = 0; player.isPlaying && seconds < 30; seconds += 0.1) player.tick(0.1);
  expect(player.isPlaying).toBe(false);
  return player;
}

const TRUTHS: Record<string, [asked: string[], answer: string, shown: string[]]> = {
  'A majority': [
    ['5 leader', 'committed ABCDE.'],
    'It continues',
    ['1 dead', '2 dead', '5 leader', 'committed ABCDEFGH'],
  ],
  'Half-way': [['committed ABCDE.', '4 follower ABCDEf'], 'It is kept', ['5 dead', '4 leader ABCDEFG']],
  Alone: [['5 leader ABCDEfgh'], 'They are dropped', ['5 follower ABCDEFI', 'committed ABCDEI']],
  'Two halves': [
    ['5 leader'],
    'The three others',
    ['3 leader ABCDEFI', '4 does not stand', '5 does not stand', 'committed ABCDEI'],
  ],
  'Two leaders': [
    ['Two servers believe', '5 frozen', '4 leader'],
    'Only 4 can',
    ['4 leader ABCDEFGHJL', 'committed ABCDEFGHJL.'],
  ],
  'Who should lead': [['3 dead', '4 dead', '5 dead'], 'Server 2', ['2 leader', '4 follower ABCDEFGHI']],
  'Power cut': [
    ['committed ABCDEF.', '5 leader ABCDEFg'],
    'Everything committed',
    ['Nothing is lost', '5 leader ABCDEF'],
  ],
  'Alone, with a bug': [['5 leader', 'committed ABCDEFG.'], 'It is lost', ['They forgot G.', '4 leader ABCDEFI']],
  'Who should lead, with a bug': [
    ['4 dead'],
    'It tells the others to forget',
    ['4 elected', 'Leader 4 forgot F, G, H, I.'],
  ],
  'Who may stand': [
    ['3 follower ABCDEf', '4 follower ABCDEf', '5 leader'],
    'Server 3',
    ['3 leader', '4 follower', 'committed ABCDEFH'],
  ],
  'Who may stand, with a bug': [
    ['3 follower ABCDEf', '4 follower ABCDEf', '5 leader'],
    'Nobody',
    ['There is no leader', '1 votes for 2', '2 stands', '3 votes for 4', '4 stands'],
  ],
  'Changing the voters': [
    ['1 observer', '2 observer', '3 follower', '5 leader'],
    'Two of three are enough',
    ['Nothing is lost', '3 dead', '5 leader', 'committed ABCDEFGHIJKLMNO'],
  ],
  'Changing the voters too late': [
    ['1 follower', '5 leader', 'committed ABCDE.'],
    'The change fails',
    ['No majority is left', '4 does not stand', '5 does not stand', 'committed ABCDE'],
  ],
};

it.each(LESSONS)('the lesson $title shows what its text claims', ({ title, link, until, answers, right }) => {
  const [asked, answer, shown] = TRUTHS[title]!;
  const player = new Player(parseMoment(link));
  for (const fact of asked) expect(picture(player).join('\n')).toContain(fact);
  expect(answers[right]).toBe(answer);
  watch(player, until);
  for (const fact of shown) expect(picture(player).join('\n')).toContain(fact);
});

it('a server that cannot win withdraws, and with the bug keeps the majority without a leader', () => {
  const [right, wrong] = LESSONS.filter(({ title }) => title.startsWith('Who may stand')).map(({ link }) =>
    new Player({ ...parseMoment(link), at: 50_000 }).run.record.eventLog
      .filter(({ at }) => at > 2_300)
      .map(({ text }) => text),
  );
  expect(right).toContain('Server 4 does not stand.');
  expect(wrong!.join('\n')).not.toMatch(/does not stand|wins the election/);
});

it('the last running server is not shown with its outdated vote', () => {
  const player = new Player(parseMoment('#seed=4&servers=3&do=2100:freeze.2,2100:kill.3,2250:kill.2&at=2249'));
  expect(describeRole(player.frame.servers[0]!)).toBe('stands');
  expect(describeRole(watch(player, 3_000).frame.servers[0]!)).toBe('does not stand');
});

it('a change of voters is narrated in two steps, and is rejected in a storm', () => {
  const { eventLog } = new Player(parseMoment('#seed=4&do=1540:voters.345&at=2600')).run.record;
  expect(eventLog.map(({ text }) => text).filter((text) => /voters|majorities/.test(text))).toEqual([
    'A write needs two majorities: of 1, 2, 3, 4, 5 and of 3, 4, 5.',
    'The voters are 3, 4, 5.',
  ]);
  expect(() => new Player(parseMoment('#storm=4&do=1400:voters.1'))).toThrow('its own membership changes');
});

it.each(MISTAKES)('the demonstration of $bugs loses a write, and the same faults without the bug do not', (mistake) => {
  const moment = parseMoment(demonstrationOf(mistake));
  const { title, text } = headlineOf(watch(new Player(moment)));
  expect(title).toMatch(/^Stop!/);
  expect(text).toMatch(/That is not a majority|orders a follower to drop/);
  expect(headlineOf(watch(new Player({ ...moment, rulesUntil: 0 }))).title).toMatch(/(They|Leader 4) forgot/);
  expect(headlineOf(new Player({ ...moment, actions: moment.actions.slice(1), at: 6_000 })).title).toMatch(
    /Nothing is lost/,
  );
});
