import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal';
import { describe, expect, it } from 'vitest';
import { doubtsAbout, type Origin } from './doubts.js';
import { operationsOf } from './operations.js';

const EPOCH = 1n << 32n;

/** Builds a listing. A change is `+path`, `=path`, or `-path counter`. */
class Log {
  readonly changes: PastChange[] = [];
  zxid = EPOCH;
  timeMs = 1_000_000;
  caller = '';
  /** The znodes that have no children now. */
  empty: string[] = [];
  forgotten = { rememberedAfter: 0n, sinceMs: 0 };

  /** @returns The `--at` before the write. */
  write(...changes: string[]): bigint {
    for (const text of changes) {
      const [path = '', sequence = 0] = text.slice(1).split(' ');
      const type = text[0] === '+' ? 'created' : text[0] === '=' ? 'set' : 'deleted';
      const deleted = type === 'deleted' ? ({ sequence: Number(sequence) } as PastChange['deleted']) : undefined;
      const { timeMs, caller } = this;
      this.changes.push({
        type,
        path,
        zxid: this.zxid + 1n,
        timeMs,
        caller,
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
    const at = given ?? operations.at(-1)!.parts.at(-1)! - 1n;
    const until = given === undefined ? undefined : { zxid: { epoch: 1, counter: Number(given - EPOCH) } };
    const { notes, isIncomplete } = doubtsAbout(listing, operations, at, timeMs ? { timeMs } : until);
    const offered = [...notes.join().matchAll(/--at (0x\w+)/g)].map(([, zxid]) => BigInt(zxid!));
    return { at, offered, isIncomplete, notes: notes.join(), items: operations.length };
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
  expect(doubtsAbout(listing, [], EPOCH, undefined).isIncomplete).toBe(true);
  expect(doubtsAbout(listing, [], EPOCH, undefined, 'backup')).toEqual({ notes: [], isIncomplete: false });
});

it('a backup of this cluster is wrong if its epoch ended before its last write', () => {
  const zxids = { rememberedAfter: 3n * EPOCH, archivedThrough: 0n, partialThrough: 0n };
  const listing: ChangeListing = { changes: [], sinceMs: 0, epochEnds: [EPOCH + 5n], ...zxids };
  const isWrong = (zxid: bigint, origin: Origin = 'backup'): boolean =>
    doubtsAbout(listing, [], zxid, undefined, origin).isIncomplete;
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
