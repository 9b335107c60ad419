import { SEMAPHORE_ENTRY_DATA } from '@zkl/wire/internal';
import { describe, expect, it } from 'vitest';
import { ChangeHistory } from './history/change-history.ts';
import { Feeder } from './testing/block-feeder.ts';
import { LockIndex, type LockQuery } from './lock-index.ts';

const CURATOR = '_c_0b5f6a3e-1c2d-4e5f-8a9b-0c1d2e3f4a5b-';
const KAZOO = '0123456789abcdef0123456789abcdef';

function setUp(changesMax = 100_000, weightMax?: number) {
  const history = new ChangeHistory({ changesMax, bytesMax: 1 << 22 });
  const feeder = new Feeder({ history });
  const index = new LockIndex(feeder.machine, history, weightMax);
  const owner = feeder.open();
  const add = (path: string, session = owner, text = ''): void => {
    for (let end = path.indexOf('/', 1); end > 0; end = path.indexOf('/', end + 1)) feeder.create(path.slice(0, end));
    expect(feeder.make(path, 'ephemeral', session, { data: new TextEncoder().encode(text) }).kind).toBe('created');
  };
  const catchUp = (): 'ready' | 'tooLarge' => {
    for (;;) {
      const progress = index.advance(history.end);
      if (progress !== 'working') return progress;
    }
  };
  const list = (query: Partial<LockQuery> = {}) => {
    catchUp();
    const all = {
      path: '/',
      cursor: '',
      contended: false,
      contains: '',
      locksMax: 200,
      entriesMax: 10,
      mayRead: () => true,
    };
    return index.list({ ...all, ...query });
  };
  /**
   * Formats each lock like `/a: read read < write`, with holders before the `<` and waiters after.
   */
  const brief = (query?: Partial<LockQuery>): string[] =>
    list(query).locks.map(({ path, holders, waiters }) =>
      [`${path}:`, ...holders.map(({ mode }) => mode), '<', ...waiters.map(({ mode }) => mode)].join(' '),
    );
  return { history, feeder, index, owner, add, catchUp, list, brief };
}

const numbered = (prefix: string, number: number): string => prefix + String(number).padStart(10, '0');

describe.each(['scanned', 'replayed'])('lock entries that the index has %s', (how) => {
  it.each<[string, string[], string]>([
    ['a mutex of Curator', [`${CURATOR}lock-`, `${CURATOR}lock-`], 'exclusive < exclusive'],
    ['a leader latch of Curator', [`${CURATOR}latch-`], 'exclusive <'],
    [
      'a read-write lock of Curator',
      ['__READ__', '__READ__', '__WRIT__', '__READ__'].map((name) => CURATOR + name),
      'read read < write read',
    ],
    ['a read-write lock of kazoo', [`${KAZOO}__rlock__`, `${KAZOO}__lock__`], 'read < exclusive'],
    ['a read-write lock of the SDK', ['write-', 'read-', 'read-'], 'write < read read'],
    ['a semaphore of the SDK', ['permits/permit-', 'permits/permit-', 'queue/lock-'], 'permit permit < permit'],
    [
      'a semaphore of Curator',
      ['leases/@lease-', 'locks/@lock-', 'leases/@lease-'].map((name) => name.replace('@', CURATOR)),
      'permit < permit',
    ],
  ])('are recognized as %s', (_, names, expected) => {
    const { add, brief } = setUp();
    if (how === 'replayed') brief();
    names.forEach((name, at) => add(numbered(`/x/${name}`, at)));
    expect(brief()).toEqual([`/x: ${expected}`]);
  });
});

it('the lock index joins a kazoo semaphore with its queue, unless the caller may not read the queue', () => {
  const { add, brief } = setUp();
  add(numbered(`/pool-__lock__/${KAZOO}__lock__`, 0));
  add(`/pool/${KAZOO}`);
  expect(brief()).toEqual(['/pool: permit < permit']);
  expect(brief({ path: '/pool', mayRead: () => false })).toEqual(['/pool: permit <']);
});

describe.each(['scanned', 'replayed'])('a semaphore that the index has %s', (how) => {
  function setUpSemaphore() {
    const all = setUp();
    if (how === 'replayed') all.brief();
    const wait = (number: number) => all.add(numbered('/s/queue/lock-', number), all.owner, SEMAPHORE_ENTRY_DATA);
    return { ...all, wait };
  }

  it('has the largest limit of its waiters, and the calls of all, also of those that are not listed', () => {
    const { add, wait, list, owner } = setUpSemaphore();
    wait(0);
    expect(list().locks[0]).not.toHaveProperty('limit');
    for (const [at, note] of ['semaphore 4 9', 'semaphore 12 290'].entries())
      add(numbered('/s/queue/lock-', at + 1), owner, note);
    expect(list({ entriesMax: 1 }).locks).toMatchObject([{ path: '/s', limit: 12, waitingCalls: 300 }]);
  });

  it('estimates the calls of a very long queue', () => {
    const { add, list, owner } = setUpSemaphore();
    for (let at = 0; at < 1_500; at++) add(numbered('/s/queue/lock-', at), owner, 'semaphore 5 2');
    expect(list().locks).toMatchObject([{ limit: 5, waitingCalls: 3_000 }]);
  });

  it('has only waiters while no permit is held', () => {
    const { add, wait, brief, list } = setUpSemaphore();
    wait(1);
    expect(brief({ contended: true })).toEqual(['/s: < permit']);
    add(numbered('/s/queue/lock-', 0));
    expect(list({ entriesMax: 1 }).locks).toMatchObject([
      { path: '/s', holders: [], holderCount: 0, waiters: [{ sequence: 0 }], waiterCount: 2 },
    ]);
  });

  it('is listed whole from either of its znodes, as far as the caller may read it', () => {
    const { add, wait, brief } = setUpSemaphore();
    add(numbered('/s/permits/permit-', 0));
    wait(0);
    for (const path of ['/', '/s', '/s/permits', '/s/queue']) expect(brief({ path })).toEqual(['/s: permit < permit']);
    expect(brief({ path: '/s/queue', mayRead: (path) => path === '/s/queue' })).toEqual(['/s: < permit']);
  });

  it('is filtered by its own path', () => {
    const { add, wait, brief } = setUpSemaphore();
    wait(0);
    expect(brief({ contains: 'queue' })).toEqual([]);
    add(numbered('/s/permits/permit-', 0));
    for (const contains of ['queue', 'permits']) expect(brief({ contains })).toEqual([]);
    expect(brief({ contains: '/s' })).toEqual(['/s: permit < permit']);
  });

  it('is on exactly one page, also if its first permit is taken between two pages', () => {
    const { add, wait, brief, list } = setUpSemaphore();
    for (const lock of ['/a', '/z']) add(numbered(`${lock}/lock-`, 0));
    wait(0);
    const { next: cursor } = list({ locksMax: 1 });
    add(numbered('/s/permits/permit-', 0));
    expect(brief({ cursor })).toEqual(['/s: permit < permit', '/z: exclusive <']);
    expect(brief({ cursor: list({ locksMax: 2 }).next })).toEqual(['/z: exclusive <']);
  });
});

it("the lock index lists the queue of kazoo's semaphore as waiters while no permit is held", () => {
  const { add, brief } = setUp();
  add(numbered(`/pool-__lock__/${KAZOO}__lock__`, 0));
  expect(brief()).toEqual(['/pool: < permit']);
});

it('the lock index takes no lock for a semaphore because of its name or data alone', () => {
  const { add, brief, feeder, owner } = setUp();
  for (const parent of ['/a', '/b', '/c']) add(numbered(`${parent}/queue/lock-`, 0), owner, 'worker-17');
  feeder.create('/b/permits');
  feeder.make('/c/permits', 'container');
  add(numbered('/c/permits/lock-', 0));
  add(numbered('/d/lock-', 0), owner, SEMAPHORE_ENTRY_DATA);
  add(numbered('/e/queue/takers/lock-', 0));
  const paths = ['/a/queue', '/b/queue', '/c/permits', '/c/queue', '/d', '/e/queue/takers'];
  expect(brief()).toEqual(paths.map((path) => `${path}: exclusive <`));
});

it('the filter of the lock index ignores case', () => {
  const { add, brief } = setUp();
  for (const lock of ['/Billing', '/shop']) add(numbered(`${lock}/lock-`, 0));
  expect(brief({ contains: 'bILL' })).toEqual(['/Billing: exclusive <']);
});

it('the lock index ignores znodes that are not lock entries', () => {
  const { add, brief, feeder } = setUp();
  for (const path of [`/services/${KAZOO}`, numbered('/barrier/m-', 1), numbered('/a/block-', 1), '/a/lock-1'])
    add(path);
  feeder.create(numbered('/a/lock-', 2));
  expect(brief()).toEqual([]);
});

it('the lock index orders a queue by sequence number, and filters and pages by path', () => {
  const { add, list, brief } = setUp();
  for (const lock of ['/a', '/a-b', '/a/c', '/b']) add(numbered(`${lock}/lock-`, 5));
  for (const number of [9, 3, 7]) add(numbered('/a/c/write-', number));
  expect(brief({ contended: true })).toEqual(['/a/c: write < exclusive write write']);
  expect(list({ contended: true, entriesMax: 1 }).locks).toMatchObject([
    { waiters: [{ sequence: 5 }], waiterCount: 3 },
  ]);
  expect(brief({ contains: 'b' })).toEqual(['/a-b: exclusive <', '/b: exclusive <']);
  expect(list({ path: '/a', locksMax: 1 })).toMatchObject({ locks: [{ path: '/a' }], next: '/a/c/' });
  expect(list({ path: '/a', cursor: '/a/c/' })).toMatchObject({ locks: [{ path: '/a/c' }], next: '' });
});

it.each([100_000, 50])(
  'the lock index is exact after writes during its scan, with a history of %i changes',
  { tags: 'slow' },
  (changesMax) => {
    const { add, list, feeder, index, history } = setUp(changesMax);
    const expected = new Set<string>();
    const pathOf = (number: number): string => numbered(`/l/${number}/lock-`, 0);
    for (let number = 0; number < 2_000; number++) {
      add(pathOf(number));
      expected.add(`/l/${number}`);
    }
    for (let round = 0; round < 3; round++) {
      expect(index.advance(history.end)).toBe('working');
      // The new znodes take the deleted ones' rows in the znode table, before and behind the scan's
      // cursor.
      for (let number = round; number < 2_000; number += 50) {
        feeder.delete(pathOf(number));
        expected.delete(`/l/${number}`);
        add(pathOf(number + 2_000));
        expected.add(`/l/${number + 2_000}`);
      }
    }
    const found: string[] = [];
    for (let page = list(); ; page = list({ cursor: page.next })) {
      found.push(...page.locks.map(({ path }) => path));
      if (page.next === '') break;
    }
    expect(found.sort()).toEqual([...expected].sort());
  },
);

it('the lock index limits the entries of a page, and its own size', () => {
  const { add, list, index, history } = setUp(100_000, 700);
  for (let number = 0; number < 600; number++) add(numbered(`/l/${number % 3}/lock-`, number));
  expect(list({ entriesMax: 250 })).toMatchObject({ locks: [{ path: '/l/0' }, { path: '/l/1' }], next: '/l/2/' });
  for (let number = 0; number < 101; number++) add(numbered('/m/lock-', number));
  expect([index.advance(history.end), index.advance(history.end)]).toContain('tooLarge');
});

describe('a lock index with paths of 4,000 characters', () => {
  const parent = `/${'p'.repeat(4_000)}`;

  it('the lock index reaches its size limit with fewer entries', () => {
    const { add, catchUp } = setUp(100_000, 700);
    for (let number = 0; number < 50; number++) add(numbered(`${parent}/lock-`, number));
    expect(catchUp()).toBe('tooLarge');
  });

  it('the lock index searches fewer locks for one page', { tags: 'slow' }, () => {
    const { add, list } = setUp();
    for (let number = 0; number < 1_300; number++) add(numbered(`${parent}/${number}/lock-`, 0));
    const { locks, next } = list({ contains: '/999/' });
    expect([locks.length, next === '']).toEqual([0, false]);
    expect(list({ contains: '/999/', cursor: next }).locks).toHaveLength(1);
  });
});

describe('a lock index that is too large', () => {
  const pathOf = (number: number): string => numbered('/l/lock-', number);

  it(
    'the lock index reports tooLarge without scanning again, until enough entries are deleted',
    { tags: 'slow' },
    () => {
      const { add, catchUp, list, feeder, index, history } = setUp(100_000, 700);
      for (let number = 0; number < 1_000; number++) add(pathOf(number));
      expect(catchUp()).toBe('tooLarge');
      expect(index.advance(history.end)).toBe('tooLarge');
      for (let number = 0; number < 400; number++) feeder.delete(pathOf(number));
      expect(list().locks).toMatchObject([{ holders: [{ sequence: 400 }], waiterCount: 599 }]);
    },
  );

  it('the lock index stops growing when more entries are created', { tags: 'slow' }, () => {
    const { add, catchUp, list } = setUp(100_000, 700);
    expect(catchUp()).toBe('ready');
    for (let number = 0; number < 2_000; number++) add(pathOf(number));
    expect(catchUp()).toBe('tooLarge');
    expect(list().locks[0]!.waiterCount).toBeLessThan(1_000);
  });
});

it('an entry of an unknown recipe is listed only while a known one shares its queue', () => {
  const { add, brief, list, feeder } = setUp();
  add(numbered('/x/other-', 0));
  add('/x/worker-1767225600');
  expect(brief()).toEqual([]);
  const session = feeder.open();
  add(numbered('/x/write-', 2), session);
  expect(brief()).toEqual(['/x: exclusive < write']);
  expect(list().locks[0]!.conflictingKinds).toEqual(['unknown recipe', 'zkl write lock']);
  feeder.delete(numbered('/x/write-', 2));
  expect(brief()).toEqual([]);
});
