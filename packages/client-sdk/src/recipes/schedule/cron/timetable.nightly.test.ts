import { createHash } from 'node:crypto';
import { seedRange } from '@zkl/dev-tools/seeds';
import { Cron } from 'croner';
import { expect, it } from 'vitest';
import { withExplicitRanges } from './cron-fields.ts';
import { Timetable } from './timetable.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const SEEDS = 60;

/** Lord Howe moves by 30 minutes, and Troll by two hours. Apia has skipped a whole day. */
const CHANGES = Object.entries({
  'Europe/Berlin': ['2024-03-31', '2024-10-27'],
  'America/New_York': ['2024-03-10', '2024-11-03'],
  'Australia/Lord_Howe': ['2024-04-07', '2024-10-06'],
  'Pacific/Chatham': ['2024-04-07', '2024-09-29'],
  'Antarctica/Troll': ['2024-03-31', '2024-10-27'],
  // These change at midnight, or in the hour before or after it.
  'America/Havana': ['2024-03-10', '2024-11-03'],
  'America/Santiago': ['2024-04-07', '2024-09-08'],
  'America/Nuuk': ['2024-03-31', '2024-10-27'],
  'Pacific/Apia': ['2011-12-30'],
}).flatMap(([zone, days]) => days.map((day) => [zone, day] as const));

type Random = ReturnType<typeof randomOf>;
type Item = readonly [text: string, from: number, to: number, step: number];

function randomOf(seed: string) {
  let count = 0;
  const fraction = () => createHash('sha256').update(`${seed} ${count++}`).digest().readUInt32BE() / 2 ** 32;
  const between = (min: number, max: number) => min + Math.floor(fraction() * (max - min + 1));
  return { between, chance: (p: number) => fraction() < p, pick: <T>(all: T[]) => all[between(0, all.length - 1)]! };
}

/** Draws the text of a field together with its values. */
function drawField(random: Random, min: number, max: number, likely: number[]) {
  const value = () => (random.chance(0.7) ? random.pick(likely) : random.between(min, max));
  const items = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => {
    const [[from = 0, to = 0], step] = [
      [value(), value()].sort((a, b) => a - b),
      random.between(1, Math.ceil(max / 2)),
    ];
    return random.pick<Item>([
      ...Array<Item>(4).fill([`${from}`, from, from, 1]),
      [`${from}-${to}`, from, to, 1],
      [`${from}-${to}/${step}`, from, to, step],
      [`${from}/${step}`, from, max, step],
      [`*/${step}`, min, max, step],
    ]);
  });
  return {
    text: items.map(([text]) => text).join(),
    has: (n: number) => items.some(([, from, to, step]) => n >= from && n <= to && (n - from) % step === 0),
  };
}

function drawExpression(random: Random, date: Date) {
  const field = (chanceOfAll: number, ...limits: [number, number, number[]]) =>
    random.chance(chanceOfAll) ? { text: '*', has: () => true } : drawField(random, ...limits);
  const minute = field(0.1, 0, 59, [0, 15, 30, 45]);
  const hour = field(0.1, 0, 23, [0, 1, 2, 3, 23]);
  const day = field(0.7, 1, 31, [date.getUTCDate()]);
  const month = field(0.8, 1, 12, [date.getUTCMonth() + 1]);
  const weekday = field(0.7, 0, 6, [0, 6]);
  const needsBoth = day.text === '*' || weekday.text === '*';
  return {
    cron: [minute, hour, day, month, weekday].map(({ text }) => text).join(' '),
    isInterval:
      /\*|(^|[ ,])0\//.test(`${minute.text} ${hour.text}`) || Array.from({ length: 24 }).every((_, n) => hour.has(n)),
    matches: (wallMs: number) => {
      const wall = new Date(wallMs);
      const days = [day.has(wall.getUTCDate()), weekday.has(wall.getUTCDay())];
      const isDay = month.has(wall.getUTCMonth() + 1) && (needsBoth ? days.every(Boolean) : days.some(Boolean));
      return isDay && hour.has(wall.getUTCHours()) && minute.has(wall.getUTCMinutes());
    },
  };
}

/** The minutes around a day, each with what the zone's clocks show. */
function minutesAround(day: string, timeZone: string) {
  const format = new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  return Array.from({ length: 2.5 * 1_440 }, (_, index) => {
    const ms = Date.parse(day) - DAY_MS + index * MINUTE_MS;
    return { ms, wallMs: Date.parse(`${format.format(ms)}Z`) };
  });
}

function walk(
  [first, ...minutes]: ReturnType<typeof minutesAround>,
  { isInterval, matches }: ReturnType<typeof drawExpression>,
) {
  let reachedMs = first!.wallMs;
  return minutes.flatMap(({ ms, wallMs }) => {
    let isDue = false;
    for (; reachedMs < wallMs; reachedMs += MINUTE_MS) isDue ||= matches(reachedMs + MINUTE_MS);
    return (isInterval ? matches(wallMs) : isDue) ? [ms] : [];
  });
}

it.each(CHANGES)('agrees with a walk over the minutes in %s around %s', (timeZone, day) => {
  const minutes = minutesAround(day, timeZone);
  const [first, last] = [minutes[0]!, minutes.at(-1)!];
  const change = minutes.find(({ ms, wallMs }) => wallMs - ms !== first.wallMs - first.ms)!;
  expect(change).toBeDefined();
  for (const seed of seedRange(SEEDS)) {
    const random = randomOf(`${timeZone} ${day} ${seed}`);
    const expression = drawExpression(random, new Date(day));
    const { cron } = expression;
    const expected = walk(minutes, expression);
    if (expected.length === 0) continue;
    // Release 0.6 gives the stored text to croner without options.
    expect(() => new Cron(withExplicitRanges(cron)), cron).not.toThrow();
    const timetable = new Timetable({ cron, timeZone });
    // A runner can plan from any moment, also from within the hour that is repeated.
    const near = Array.from({ length: 8 }, () => change.ms + random.between(-7_200_000, 7_200_000));
    const index = expected.findLastIndex((ms) => ms < change.ms);
    for (const fromMs of [first.ms, change.ms, ...near, ...expected.slice(Math.max(0, index - 2), index + 5)]) {
      const nextMs = timetable.after(fromMs) ?? Infinity;
      const what = `seed ${seed}: '${cron}' after ${new Date(fromMs).toISOString()}`;
      expect(nextMs > last.ms ? undefined : nextMs, what).toBe(expected.find((ms) => ms > fromMs));
    }
    expect(timetable.last(expected[0]!, last.ms), cron).toBe(expected.at(-1));
  }
});
