import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal';
import { describe, expect, it } from 'vitest';
import { describeWrites } from './activities.js';
import { doubtsAbout, type Origin } from './doubts.js';
import { operationsOf } from './operations.js';
import { timelineOf } from './timeline.js';

const EPOCH = 1n << 32n;
const NOTHING = timelineOf([], []);

/** Builds a listing. A change is `+path`, `=path`, or `-path counter`. */
class Log {
  readonly changes: PastChange[] = [];
  zxid = EPOCH;
  timeMs = 1_000_000;
  caller = '';
  author = 0n;
  /** The znodes that have no children now. */
  empty: string[] = [];
  forgotten = { rememberedAfter: 0n, sinceMs: 0 };

  /** @returns The `--at` before the write. */
  write(...changes: string[]): bigint {
    for (const text of changes) {
      const [path = '', sequence = 0] = text.slice(1).split(' ');
      const type = text[0] === '+' ? 'created' : text[0] === '=' ? 'set' : 'deleted';
      const deleted = type === 'deleted' ? ({ sequence: Number(sequence) } as PastChange['deleted']) : undefined;
      const { timeMs, caller, author } = this;
      this.changes.push({
        type,
        path,
        zxid: this.zxid + 1n,
        timeMs,
        caller,
        author,
        dataLength: 0,
        previousData: null,
        deleted,
      });
    }
    return this.zxid++;
  }

  /** One write for each change, with a pause after each. */
  each(changes: readonly string[], pauseMs = 1): bigint {
    const at = this.zxid;
    for (const change of changes) {
      this.write(change);
      this.timeMs += pauseMs;
    }
    return at;
  }

  /** One write for each change, each by a new client, as in a shell. */
  commands(changes: readonly string[], pauseMs = 1): bigint {
    const at = this.zxid;
    for (const change of changes) this.as(this.zxid).each([change], pauseMs);
    return at;
  }

  as(author: bigint): this {
    this.author = author;
    return this;
  }

  forget(): void {
    this.changes.length = 0;
    this.forgotten = { rememberedAfter: this.zxid, sinceMs: this.timeMs };
  }

  /** What `undo /app` does with this `--at`, or without one. */
  undo(given?: bigint, timeMs?: number) {
    const rest = { archivedThrough: 0n, partialThrough: 0n, epochEnds: [] };
    const listing: ChangeListing = { changes: this.changes, ...this.forgotten, ...rest };
    const operations = operationsOf(
      '/app',
      listing,
      ({ path }) => path.includes('routine'),
      (path) => !this.empty.includes(path),
    );
    const timeline = timelineOf(this.changes, operations);
    const at = given ?? operations.at(-1)!.parts.at(-1)! - 1n;
    const until = given === undefined ? undefined : { zxid: { epoch: 1, counter: Number(given - EPOCH) } };
    const { notes, isIncomplete } = doubtsAbout(listing, timeline, at, timeMs ? { timeMs } : until);
    const offered = [...notes.join().matchAll(/--at (0x\w+)/g)].map(([, zxid]) => BigInt(zxid!));
    const list = timeline.activities.map(({ writes }) => describeWrites(writes));
    return { at, offered, isIncomplete, notes: notes.join(), items: operations.length, list };
  }
}

const many = (count: number, prefix: string): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);

describe('a deletion znode by znode is one change', () => {
  it.each([1, 20_000])('with pauses of %i ms, and its last write is offered alone', (pauseMs) => {
    const log = new Log();
    log.each(['=/app/a0'], 100_000);
    const at = log.each([...many(30, '-/app/a'), '-/app 30'], pauseMs);
    expect(log.undo()).toMatchObject({ at, offered: [log.zxid - 1n], isIncomplete: false });
  });

  it('although other clients write and create meanwhile, and its znodes are those of a recipe', () => {
    const log = new Log();
    const at = log.each([...many(30, '-/app/routine'), '=/app/a', '+/app/new', '-/app/a', '-/app/new', '-/app 32']);
    expect(log.undo()).toMatchObject({ at, notes: expect.stringContaining('2 other changes') as unknown });
  });

  it('also if the parent stays, without children', () => {
    const log = new Log();
    log.empty = ['/app'];
    const at = log.each(many(30, '-/app/a'));
    log.write('-/app/b/c', '-/app/b 1');
    expect(log.undo().at).toBe(at);
  });

  it('and a moment within it is pointed out', () => {
    const log = new Log();
    const at = log.each([...many(30, '-/app/a'), '-/app 30']);
    expect(log.undo(at + 9n).offered).toEqual([at]);
  });
});

describe('earlier deletions stay apart, and are offered,', () => {
  it('before a recursive deletion', () => {
    const log = new Log();
    const before = log.each(many(30, '-/app/tmp/'), 1_000);
    const at = log.write('-/app/tmp 30', '-/app 1');
    expect(log.undo()).toMatchObject({ at, offered: [before], isIncomplete: false });
  });

  it.each([
    { pauseMs: 5_000, isIncomplete: true },
    { pauseMs: 100_000, isIncomplete: false },
  ])('$pauseMs ms before a fast deletion (exit code 4: $isIncomplete)', ({ pauseMs, isIncomplete }) => {
    const log = new Log();
    const before = log.each(many(30, '-/app/a'), pauseMs);
    const at = log.each([...many(30, '-/app/b'), '-/app 60']);
    expect(log.undo()).toMatchObject({ at, offered: [before, log.zxid - 1n], isIncomplete });
  });

  it('if another caller made them', () => {
    const log = new Log();
    const before = log.write('-/app/a');
    log.caller = 'anna';
    const at = log.write('-/app 1');
    expect(log.undo()).toMatchObject({ at, offered: [before] });
  });

  it('if an application creates and deletes all the time', () => {
    const log = new Log();
    log.each(many(500, '/app/t').flatMap((path) => [`+${path}`, `-${path}`]));
    const at = log.each([...many(30, '-/app/a'), '-/app 530']);
    expect(at - log.undo().at).toBeLessThan(20n);
  });
});

describe('the transactions of an apply', () => {
  it('are one change, across the writes of others', () => {
    const log = new Log();
    const at = log.write(...many(512, '-/app/a'));
    log.timeMs += 1_500;
    log.each(['=/app/x']);
    log.write(...many(512, '-/app/b'));
    log.each(['=/app/x']);
    log.write(...many(7, '-/app/c'));
    expect(log.undo().at).toBe(at);
  });

  it.each([
    { changes: ['=/app/flag'], isIncomplete: false },
    { changes: ['=/app/old'], isIncomplete: false },
    { changes: ['+/app/new', '+/app/new/key'], isIncomplete: false },
    { changes: ['+/app/new', '+/app/new/a', '+/app/new/b'], isIncomplete: true },
    { changes: ['-/app/db/host', '-/app/db 1'], isIncomplete: false },
    { changes: ['-/app/old/last', '-/app/old 513'], isIncomplete: true },
    { changes: ['=/app/host', '=/app/port'], isIncomplete: true },
  ])(
    'stay, and are offered, if $changes follows 8 s later (exit code 4: $isIncomplete)',
    ({ changes, isIncomplete }) => {
      const log = new Log();
      const before = log.write(...many(512, '-/app/old/a'));
      log.timeMs += 8_000;
      const at = log.write(...changes);
      expect(log.undo()).toMatchObject({ at, offered: [before], isIncomplete });
    },
  );

  it.each([
    ['deletion', '=/app/db/z', [...many(511, '-/app/db/a'), '-/app/db/z', '-/app/db 512']],
    ['deletion', '-/app/db/z', [...many(511, '-/app/db/a'), '-/app/db 512']],
    ['update', '=/app/db/z', ['=/app/db/a1', '=/app/db/a2']],
  ])('are apart from a later %s of what they updated, if they end with %s', (_, last, changes) => {
    const log = new Log();
    log.write(...many(511, '=/app/db/a'), last);
    log.timeMs += 8_000;
    const at = log.write(...changes);
    expect(log.undo()).toMatchObject({ at, isIncomplete: false });
  });

  it.each([
    { what: 'the same znodes', first: many(300, '=/app/a'), last: many(300, '=/app/a') },
    { what: 'other znodes', first: many(300, '=/app/a'), last: many(300, '=/app/b') },
    { what: 'two znodes of a full one', first: many(512, '=/app/a'), last: many(2, '=/app/a') },
  ])('are apart from a write of $what that follows the next command at once', ({ first, last }) => {
    const log = new Log();
    log.write(...first);
    log.write('=/app/release');
    const at = log.write(...last);
    expect(log.undo().at).toBe(at);
  });

  it('are apart from a write that follows the deletion of what they created', () => {
    const log = new Log();
    log.write(...many(1_024, '+/app/a'));
    log.write('-/app/a1');
    const at = log.write('=/app/flag');
    expect(log.undo().at).toBe(at);
  });

  it('are apart from a write that follows the next command', () => {
    const log = new Log();
    log.write(...many(512, '=/app/a'));
    log.timeMs += 8_000;
    log.write('=/app/flag');
    log.timeMs += 12_000;
    const at = log.write('=/app/host', '=/app/port');
    expect(log.undo().at).toBe(at);
  });

  it('are apart from a deletion of what they created, and from a later change', () => {
    for (const [pauseMs, changes] of [
      [1, ['-/app/a1']],
      [3_000, ['=/app/a1']],
    ] as const) {
      const log = new Log();
      const before = log.write(...many(300, '+/app/a'));
      log.timeMs += pauseMs;
      const at = log.write(...changes);
      expect(log.undo()).toMatchObject({ at, offered: pauseMs === 1 ? [] : [before] });
    }
  });
});

it('the creation of znodes is not offered as the start of their overwrite', () => {
  const log = new Log();
  log.write(...many(300, '+/app/a'));
  log.timeMs += 3_000;
  const at = log.write(...many(300, '=/app/a'));
  expect(log.undo()).toMatchObject({ at, offered: [] });
  log.timeMs += 3_000;
  log.write('=/app/b');
  expect(log.undo()).toMatchObject({ offered: [at], notes: expect.stringContaining('300 set') as unknown });
});

it('the zxid of the mistake itself is pointed out, although another change has followed', () => {
  const log = new Log();
  const at = log.each(['-/app/a', '=/app/b']);
  expect(log.undo(at + 1n).offered).toEqual([at]);
});

it.each([
  ['two transactions', [many(512, '-/app/a'), many(9, '-/app/b')], 0, true],
  ['the last transaction', [many(9, '-/app/b')], 0, true],
  ['the last znodes of a subtree', [['-/app/a'], ['-/app 30']], 0, true],
  ['the top of a subtree', [['-/app 30']], 0, true],
  ['a whole subtree', [['-/app/a'], ['-/app 1']], 0, false],
  ['one value', [['=/app/a']], 0, false],
  ['a fast deletion long after', [['-/app/a'], ['-/app 30']], 30_000, false],
])('at the start of the change history, undoing %s', (_, writes, pauseMs, isIncomplete) => {
  const log = new Log();
  log.write('-/app/forgotten');
  log.forget();
  log.timeMs += pauseMs;
  for (const changes of writes) log.write(...changes);
  const { at } = log.undo();
  expect([log.undo().isIncomplete, log.undo(at).isIncomplete]).toEqual([isIncomplete, isIncomplete]);
});

describe('a loop of deletions', () => {
  it('does not include a deletion below another parent', () => {
    const log = new Log();
    log.each(many(200, '-/app/s/'), 1_000);
    const at = log.write('-/app/cfg');
    expect(log.undo()).toMatchObject({ at, isIncomplete: false });
  });

  it('may delete each child znode by znode', () => {
    const log = new Log();
    const at = log.each(many(5, '-/app/a').flatMap((child) => [`${child}/x`, `${child} 1`]));
    expect(log.undo()).toMatchObject({ at: log.zxid - 2n, offered: [at], isIncomplete: true });
    log.empty = ['/app'];
    expect(log.undo().at).toBe(at);
  });

  const FINITE: Record<string, (log: Log) => unknown> = {
    fast: (log) => log.each(many(30, '-/app/a')),
    slow: (log) => log.each(many(10, '-/app/a'), 5_000),
    'paused before its last step': (log) => [log.each(many(20, '-/app/a')), (log.timeMs += 30_000)],
    'paused twice': (log) => many(3, '-/app/a').map((prefix) => [log.each(many(9, prefix)), (log.timeMs += 3_000)]),
    'long, and has left no child': (log) => [log.each(many(200, '-/app/a'), 1_000), (log.empty = ['/app'])],
  };
  it.each(Object.keys(FINITE))('that is %s is one item, and its last step alone gives exit code 4', (name) => {
    const log = new Log();
    FINITE[name]!(log);
    const at = log.write('-/app/last');
    expect(log.undo()).toMatchObject({ at, offered: [EPOCH], isIncomplete: true, items: 1 });
    expect(log.undo(EPOCH)).toMatchObject({ offered: [], isIncomplete: false });
  });

  const CLEANUPS: Record<string, (log: Log) => unknown> = {
    'all the time': (log) => log.each(many(200, '-/app/s/'), 1_000),
    'since before the change history': (log) => [log.write('-/app/s/x'), log.forget(), CLEANUPS['all the time']!(log)],
    'in batches': (log) =>
      many(3, '-/app/s/').map((prefix) => [
        (log.timeMs += 300_000),
        log.each(many(9, prefix)),
        (log.empty = ['/app/s']),
      ]),
    'what a producer creates': (log) => [
      log.each(many(5, '/app/s/').flatMap((path) => [`+${path}`, `-${path}`])),
      (log.empty = ['/app/s']),
    ],
  };
  it.each(Object.keys(CLEANUPS))('stays, with a note, if it is a cleanup that deletes %s', (name) => {
    const log = new Log();
    CLEANUPS[name]!(log);
    const at = log.write('-/app/s/manual');
    const expected = { at, isIncomplete: false, notes: expect.stringContaining('recurring cleanup') as unknown };
    expect([log.undo(), log.undo(at)]).toMatchObject([expected, expected]);
  });

  it.each(['is forgotten', 'follows smaller ones'])('that has left no child is not joined if its start %s', (what) => {
    const log = new Log();
    log.empty = ['/app'];
    log.each(['-/app/x', '-/app/y'], 100_000);
    if (what === 'is forgotten') log.forget();
    log.each(many(30, '-/app/a'));
    expect(log.undo()).toMatchObject({ at: log.zxid - 1n, isIncomplete: true });
  });

  it.each([
    [1, 9_000, false],
    [1, 1_000, true],
    [3_000, 9_000, true],
  ])('with pauses of %i ms, whose last child goes %i ms later, is taken back whole: %s', (pauseMs, lateMs, isWhole) => {
    const log = new Log();
    log.empty = ['/app'];
    log.each(many(5, '-/app/a'), pauseMs);
    log.timeMs += lateMs;
    const at = log.write('-/app/last');
    expect(log.undo()).toMatchObject({ at: isWhole ? EPOCH : at, isIncomplete: !isWhole });
  });

  it('continues across other writes, but not across callers', () => {
    const log = new Log();
    log.each(many(5, '-/app/a').flatMap((change) => ['=/app/x', change]));
    expect(log.undo()).toMatchObject({ offered: [EPOCH + 1n], isIncomplete: true });
    log.caller = 'anna';
    log.write('-/app/b');
    expect(log.undo().isIncomplete).toBe(false);
  });

  it('is not made of a few deletions by hand, and does not begin with them', () => {
    const log = new Log();
    log.empty = ['/app'];
    log.each(many(3, '-/app/a'), 10_000);
    expect(log.undo()).toMatchObject({ at: log.zxid - 1n, isIncomplete: false, items: 3 });
    const at = log.each(many(9, '-/app/b'));
    expect(log.undo()).toMatchObject({ at, isIncomplete: false });
  });

  it('gives only a note at a moment that the user has chosen', () => {
    const log = new Log();
    log.each(many(30, '-/app/a'));
    const noted = { offered: [EPOCH], isIncomplete: false };
    expect([log.undo(EPOCH + 9n), log.undo(log.zxid - 1n), log.undo(log.zxid - 1n, 5)]).toMatchObject([
      noted,
      noted,
      noted,
    ]);
  });

  it.each([
    { changes: ['-/app/a/cfg', '-/app/b/cfg'], pauseMs: 1, isIncomplete: true },
    { changes: ['-/app/a/cfg', '-/app/b/cfg'], pauseMs: 10_000, isIncomplete: false },
    { changes: ['-/app/a/old', '-/app/b/cfg'], pauseMs: 1, isIncomplete: false },
    { changes: [...many(3, '-/app/a/'), '-/app/cfg'], pauseMs: 1, isIncomplete: false },
    { changes: [...many(3, '-/app/a/'), ...many(3, '-/app/b/')], pauseMs: 1, isIncomplete: true },
  ])('over several parents: $changes, $pauseMs ms apart', ({ changes, pauseMs, isIncomplete }) => {
    const log = new Log();
    log.empty = ['/app/a', '/app/b'];
    log.each(changes, pauseMs);
    expect(log.undo()).toMatchObject({ offered: expect.arrayContaining([EPOCH]) as unknown, isIncomplete });
  });
});

it.each([
  [2, 9, true],
  [2, 1, false],
  [1, 9, false],
])('after %i large writes and a pause, a write of %i changes (exit code 4: %s)', (writes, changes, isIncomplete) => {
  const log = new Log();
  for (const prefix of many(writes, '=/app/a')) log.write(...many(300, `${prefix}-`));
  log.timeMs += 3_000;
  const at = log.write(...many(changes, '=/app/b'));
  expect(log.undo()).toMatchObject({ at, isIncomplete });
});

it.each([
  ['=/app/b', true],
  ['=/app/a', false],
])('a large write of %s after a pause (exit code 4: %s)', (prefix, isIncomplete) => {
  const log = new Log();
  log.write(...many(300, '=/app/a'));
  log.timeMs += 3_000;
  const at = log.write(...many(300, prefix));
  expect(log.undo()).toMatchObject({ at, isIncomplete });
});

it('forgotten values of TTL znodes leave the earlier state incomplete, unless a backup has it', () => {
  const zxids = { rememberedAfter: 0n, archivedThrough: EPOCH + 9n, partialThrough: EPOCH + 9n };
  const listing: ChangeListing = { changes: [], sinceMs: 0, epochEnds: [], ...zxids };
  expect(doubtsAbout(listing, NOTHING, EPOCH, undefined).isIncomplete).toBe(true);
  expect(doubtsAbout(listing, NOTHING, EPOCH, undefined, 'backup')).toEqual({ notes: [], isIncomplete: false });
});

it('a backup of this cluster is wrong if its epoch ended before its last write', () => {
  const zxids = { rememberedAfter: 3n * EPOCH, archivedThrough: 0n, partialThrough: 0n };
  const listing: ChangeListing = { changes: [], sinceMs: 0, epochEnds: [EPOCH + 5n], ...zxids };
  const isWrong = (zxid: bigint, origin: Origin = 'backup'): boolean =>
    doubtsAbout(listing, NOTHING, zxid, undefined, origin).isIncomplete;
  expect([EPOCH + 5n, EPOCH + 6n, 2n * EPOCH + 1n].map((zxid) => isWrong(zxid))).toEqual([false, true, false]);
  expect(isWrong(EPOCH + 6n, 'foreign')).toBe(false);
});

it('a write that also creates is not the start of a deletion', () => {
  const log = new Log();
  log.write('-/app/routine-pause', '+/app/routine-resumed');
  const at = log.write('-/app 2');
  expect(log.undo()).toMatchObject({ at, offered: [], isIncomplete: false });
});

it('a large deletion does not resume a large overwrite', () => {
  const log = new Log();
  log.write(...many(300, '=/app/a'));
  log.timeMs += 3_000;
  const at = log.write(...many(300, '-/app/b'));
  expect(log.undo()).toMatchObject({ at, isIncomplete: false });
});

it('a loop does not resume the cleanup of another parent', () => {
  const log = new Log();
  log.empty = ['/app/a'];
  log.each(many(100, '-/app/s/'), 1_000);
  const at = log.each(many(5, '-/app/a/'));
  expect(log.undo()).toMatchObject({ at, isIncomplete: false });
});

it.each([undefined, 5])(
  'an earlier part gives only a note at a moment that the user has chosen (time: %s)',
  (timeMs) => {
    const log = new Log();
    log.each(['-/app/a/cfg', '-/app/b/cfg']);
    const { notes, offered, isIncomplete } = log.undo(EPOCH + 1n, timeMs);
    expect(notes).toContain('Some changes shortly before stay');
    expect([offered.at(-1), isIncomplete]).toEqual([EPOCH, false]);
  },
);

describe('the transactions of two clients', () => {
  it.each([
    ['one znode', ['=/app/b']],
    ['the same znodes', many(300, '=/app/a')],
  ])('are apart if the second writes %s, and the first is not offered', (_, changes) => {
    const log = new Log();
    log.as(1n).write(...many(300, '=/app/a'));
    const at = log.as(2n).write(...changes);
    expect(log.undo()).toMatchObject({ at, offered: [], isIncomplete: false });
  });

  it('are apart if the first was full, and a third client came between', () => {
    const log = new Log();
    log.as(1n).write(...many(512, '=/app/a'));
    log.as(2n).write('=/app/flag');
    const at = log.as(3n).write(...many(300, '=/app/b'));
    expect(log.undo()).toMatchObject({ at, offered: [], isIncomplete: false });
  });

  it.each([
    [many(300, '=/app/a'), many(300, '=/app/b')],
    [[...many(300, '-/app/a/'), '-/app/a 300'], ['-/app/b']],
  ])('are one change if they look like a shell loop (%#)', (first, next) => {
    const log = new Log();
    const at = log.as(1n).write(...first);
    log.as(2n).write(...next);
    expect(log.undo()).toMatchObject({ at, isIncomplete: false });
  });
});

describe('deletions of several clients that empty a znode', () => {
  it('are one change if each has its own client', () => {
    const log = new Log();
    log.empty = ['/app'];
    const at = log.commands(many(3, '-/app/a'));
    expect(log.undo()).toMatchObject({ at, isIncomplete: false, list: ['3 deleted in 3 writes (/app/a0, ...)'] });
  });

  it.each([1, 9])("leave the choice to the user if all but the last, %i of them, are one client's", (count) => {
    const log = new Log();
    log.empty = ['/app'];
    log.as(1n).each(many(count, '-/app/a'));
    const at = log.as(2n).write('-/app/last');
    expect(log.undo()).toMatchObject({ at, offered: [EPOCH], isIncomplete: true });
  });
});

describe('the --at of a change in the list offers no earlier one', () => {
  const GOOD: Record<string, (log: Log) => unknown> = {
    'the creation of the subtree': (log) => log.write('+/app', '+/app/a'),
    'a large apply': (log) => log.write(...many(512, '=/app/a')),
    'a deletion': (log) => log.write('-/app/old'),
    'the deletion of a child': (log) => log.each(['-/app/b/old'], 100_000),
    'a cleanup job': (log) => log.each(many(30, '-/app/a')),
  };
  it.each(Object.keys(GOOD))('after %s by another client', (name) => {
    const log = new Log();
    GOOD[name]!(log.as(1n));
    log.timeMs += 10_000;
    const at = log.as(2n).write('-/app/b 1');
    expect(log.undo(at)).toMatchObject({ offered: [], isIncomplete: false });
  });

  it('but the zxid of the mistake does, if only heartbeats follow', () => {
    const log = new Log();
    const at = log.as(1n).write('=/app/a');
    log.as(2n).each(Array<string>(5).fill('=/app/beat'));
    expect(log.undo(at + 1n).offered).toEqual([at]);
  });
});

describe('the list', () => {
  it('has one line for each heartbeat, however slow, and the default names the change behind them', () => {
    const log = new Log();
    const beat = (): unknown => [1n, 2n].map((author) => log.as(author).each([`=/app/beat${author}`], 30_000));
    many(3, '').forEach(beat);
    const at = log.as(3n).write('=/app/a');
    many(3, '').forEach(beat);
    expect(log.undo()).toMatchObject({
      list: ['6 set in 6 writes (/app/beat1)', '6 set in 6 writes (/app/beat2)', '1 set (/app/a)'],
      offered: [at],
      notes: expect.stringContaining('--by 0x3.') as unknown,
    });
  });

  it("has a line for a busy client's other write", () => {
    const log = new Log().as(1n);
    log.each([...Array<string>(9).fill('=/app/count'), '=/app/a', '=/app/count']);
    expect(log.undo().list).toEqual(['10 set in 10 writes (/app/count)', '1 set (/app/a)']);
  });

  it.each(['each', 'commands'] as const)('has one line for a loop of sets (%s), whose start is offered', (loop) => {
    const log = new Log().as(1n);
    const at = log[loop](many(6, '=/app/a'));
    expect(log.undo()).toMatchObject({ at: log.zxid - 1n, offered: [at], list: ['6 set in 6 writes (/app/a0, ...)'] });
  });

  it.each([
    ['a few writes of a client', 1n, 3, 3],
    ['the writes on servers that report no author', 0n, 5, 5],
  ])('has a line for each of %s', (_, author, count, lines) => {
    const log = new Log().as(author);
    log.each(Array<string>(count).fill('=/app/a'));
    expect(log.undo().list).toHaveLength(lines);
  });

  it.each([
    [5_000, 1],
    [100_000, 5],
  ])('of commands that set one znode every %i ms has %i lines', (pauseMs, lines) => {
    const log = new Log();
    log.commands(Array<string>(5).fill('=/app/a'), pauseMs);
    expect(log.undo().list).toHaveLength(lines);
  });

  it('does not offer the creation of the subtree as the change behind a heartbeat', () => {
    const log = new Log();
    log.as(1n).write('+/app', '+/app/a');
    log.as(2n).write('+/app/status', '+/app/status/beat');
    log.each(Array<string>(5).fill('=/app/status/beat'));
    expect(log.undo()).toMatchObject({ offered: [], isIncomplete: false });
    expect(log.undo().list).toHaveLength(2);
  });

  it('parts a deletion by hand from those of a cleanup job', () => {
    const log = new Log();
    log.as(1n).each(many(9, '-/app/a'));
    log.as(2n).write('-/app/mine');
    expect(log.undo().list).toEqual(['9 deleted in 9 writes (/app/a0, ...)', '1 deleted (/app/mine)']);
  });
});

describe('a write that may only have followed the mistake', () => {
  const notesAfter = (stage: (log: Log) => unknown): string => {
    const log = new Log().as(9n);
    log.each(['+/app', '+/app/a', '+/app/status']);
    stage(log.as(1n));
    const { notes, isIncomplete } = log.undo();
    expect(isIncomplete).toBe(false);
    return (
      /Earlier changes of other clients stay: (.*)\. If/.exec(notes.replaceAll(/ at [\d-]+T[\d:.]+Z/g, ''))?.[1] ?? ''
    );
  };
  const SCENES: Record<string, [(log: Log) => unknown, string]> = {
    'one heartbeat': [(log) => log.each(['=/app/a'], 60_000) && log.as(2n).write('=/app/status'), '1 set (/app/a)'],
    'a deletion by a service': [(log) => log.write('=/app/a') && log.as(2n).write('-/app/status'), '1 set (/app/a)'],
    'a series': [(log) => log.write('=/app/a') && log.as(2n).each(many(5, '=/app/s')), '1 set (/app/a)'],
    'the second of two slow heartbeats': [
      (log) =>
        log.as(2n).write('=/app/status') && log.as(1n).each(['=/app/a'], 300_000) && log.as(2n).write('=/app/status'),
      '1 set (/app/a)',
    ],
    "a colleague's change, and heartbeats": [
      (log) =>
        log.write('=/app/a') && log.as(2n).write('=/app/b') && log.as(3n).each(Array<string>(5).fill('=/app/status')),
      '1 set (/app/a)',
    ],
    'several changes': [
      (log) => log.commands(many(5, '=/app/a'), 3_000),
      '1 set (/app/a3); 1 set (/app/a2); 1 set (/app/a1); and 1 more',
    ],
    'the creation of the subtree': [(log) => log.write('=/app/a'), ''],
    'a change long before': [(log) => log.each(['=/app/a'], 60_001) && log.as(2n).write('=/app/status'), ''],
    'its own change': [(log) => log.each(['=/app/a', '=/app/status']), ''],
    'a large write': [(log) => log.write('=/app/a') && log.as(2n).write(...many(300, '=/app/b')), ''],
    'a change of what it deletes': [(log) => log.write('=/app/a/x') && log.as(2n).write('-/app/a/x', '-/app/a'), ''],
    'no authors': [(log) => log.as(0n).each(['=/app/a', '=/app/status']), ''],
  };
  it.each(Object.keys(SCENES))('names what other clients did before: %s', (name) => {
    const [stage, named] = SCENES[name]!;
    expect(notesAfter(stage)).toBe(named);
  });

  it.each([1, 5])('names a creation in an old subtree, behind %i heartbeats', (beats) => {
    const log = new Log();
    log.as(1n).write('+/app/maintenance');
    log.as(2n).each(Array<string>(beats).fill('=/app/status'));
    expect(log.undo().notes).toContain('1 created (/app/maintenance)');
  });

  it('offers no --by that would restore nothing', () => {
    const log = new Log();
    const at = log.as(1n).write('-/app/a');
    log.as(2n).each(['+/app/a', ...Array<string>(5).fill('=/app/a')]);
    expect(log.undo().notes).toContain(`pass --at 0x${at.toString(16)}.`);
  });
});

describe('after the deletion of a subtree', () => {
  function deleted(author = 1n): Log {
    const log = new Log().as(author);
    log.each(['-/app/a', '-/app/b', '-/app 2']);
    log.timeMs += 5_000;
    return log.as(2n * author);
  }
  const REACTIONS: Record<string, (log: Log) => unknown> = {
    'creates a key again': (log) => log.write('+/app', '+/app/a'),
    'creates the parent again': (log) => log.write('+/app'),
    'registers under a new name': (log) => log.each(['+/app', '+/app/instance']),
    'creates a key again, and updates it for an hour': (log) => [
      log.write('+/app', '+/app/a'),
      log.each(Array<string>(60).fill('=/app/a'), 60_000),
    ],
  };
  it.each(Object.keys(REACTIONS))('a service that %s is not taken for the mistake', (name) => {
    const log = deleted();
    REACTIONS[name]!(log);
    expect(log.undo()).toMatchObject({ offered: [EPOCH], isIncomplete: true });
    expect(log.undo(log.zxid - 1n).isIncomplete).toBe(false);
    expect(log.undo(EPOCH)).toMatchObject({ offered: [], isIncomplete: false });
  });

  it('that holds without authors too', () => {
    const log = deleted(0n);
    const at = log.write('+/app', '+/app/a');
    expect(log.undo()).toMatchObject({ at, offered: [EPOCH], isIncomplete: true });
  });

  const MISTAKES: Record<string, (log: Log) => unknown> = {
    'a creation much later': (log) => [(log.timeMs += 100_000), log.write('+/app', '+/app/a')],
    'a set by a third client': (log) => [log.write('+/app', '+/app/a'), log.as(3n).write('=/app/a')],
    'the deletion of what a service has created again': (log) => [
      log.write('+/app', '+/app/a'),
      log.write('+/app/b', '-/app/a'),
    ],
    'a set by the client that has deleted it': (log) => [log.as(1n).write('+/app', '+/app/a'), log.write('=/app/a')],
    "a third client's creation much later": (log) => [
      log.write('+/app'),
      (log.timeMs += 100_000),
      log.as(3n).write('+/app/new'),
    ],
    'a set once all is back': (log) => [log.write('+/app', '+/app/a', '+/app/b'), log.write('=/app/a')],
  };
  it.each(Object.keys(MISTAKES))('%s is a change of its own', (name) => {
    const log = deleted();
    MISTAKES[name]!(log);
    expect(log.undo()).toMatchObject({ at: log.zxid - 1n, offered: [], isIncomplete: false });
  });
});

describe('a key that is created again', () => {
  it('names its deletion, although nothing else is missing', () => {
    const log = new Log();
    log.as(1n).write('-/app/a');
    log.as(2n).write('+/app/a');
    expect(log.undo()).toMatchObject({ offered: [EPOCH], isIncomplete: true });
  });

  it('together with another names the earlier of their deletions', () => {
    const log = new Log();
    log.as(1n).each(['-/app/a/x', '-/app/b/y'], 10_000);
    log.as(2n).write('+/app/b/y', '+/app/a/x');
    expect(log.undo()).toMatchObject({ offered: [EPOCH], isIncomplete: true });
  });

  it('names only its own deletion among those of a cleanup job', () => {
    const log = new Log().as(1n);
    log.each(many(100, '-/app/s/'), 1_000);
    const at = log.each(['-/app/s/mine', '-/app/s/last']);
    log.as(2n).write('+/app/s/mine');
    const notes = expect.stringContaining('stays: 1 deleted (/app/s/mine)') as unknown;
    expect(log.undo()).toMatchObject({ offered: [at], isIncomplete: true, notes });
  });
});
