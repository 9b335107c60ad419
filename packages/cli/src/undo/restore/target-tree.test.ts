import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import { describe, expect, test } from 'vitest';
import { comparePaths, type Entry, isBelow, parentOf } from '../../transfer/subtree-entry.ts';
import type { Snapshot } from '../../transfer/read-live-subtree.ts';
import { targetOf } from './target-tree.ts';
import { undoSteps } from './undo-steps.ts';
import { ZnodeChanges } from '../changes/znode-changes.ts';

const FIRST_ZXID = 2n ** 32n + 100n;
/** Fencing tokens of the cluster, in ascending order. */
const [T1, T2, T3] = [1n, 2n, 3n].map((count) => String(2n ** 32n + count)) as [string, string, string];
const TTL = { ttlMs: 60_000 };
const textOf = ({ data }: Entry): string => Buffer.from(data ?? []).toString();

/** The writes to the subtree `/r`, as the servers would list them. Paths are relative. */
class Story {
  readonly changes: PastChange[] = [];
  readonly #tree = new Map<string, Entry>();
  #past: readonly Entry[] = [];
  #zxid = FIRST_ZXID;
  #at = 0n;
  #rememberedAfter = 0n;
  #isJoined = false;
  #author = 1n;

  constructor() {
    this.put('', '');
  }

  /** Creates a znode and its ancestors, or sets it. */
  put(path: string, text: string, attributes: Partial<Entry> = {}): this {
    const old = this.#tree.get(path);
    if (old === undefined && path !== '') {
      if (!this.#tree.has(parentOf(path))) this.put(parentOf(path), '');
      const parent = this.#tree.get(parentOf(path))!;
      this.#tree.set(parent.path, { ...parent, sequence: (parent.sequence ?? 0) + 1 });
    }
    if (attributes.ephemeral !== true) this.#list(old ? 'set' : 'created', path, old, undefined, text.length);
    const zxid = this.#zxid;
    this.#tree.set(path, { czxid: zxid, ...old, path, data: Buffer.from(text), mzxid: zxid, ...attributes });
    return this;
  }

  /** Deletes a subtree in one write. */
  remove(path: string, flags: { expired?: boolean; afterEphemeral?: boolean } = {}): this {
    const doomed = this.#entries().filter((each) => each.path === path || isBelow(each.path, path));
    return this.together(() => {
      for (const each of doomed.reverse()) {
        const { sequence = 0, container = false, ttlMs = 0, hasQuota, hasAcl } = each;
        const deleted = {
          sequence,
          container,
          ttlMs: BigInt(ttlMs),
          hasQuota,
          hasAcl,
          ...flags,
        } as PastChange['deleted'];
        this.#list('deleted', each.path, each, deleted, 0);
        this.#tree.delete(each.path);
      }
    });
  }

  removeOneByOne(path: string): this {
    for (const each of this.#entries().reverse()) if (isBelow(each.path, path)) this.remove(each.path);
    return this.remove(path);
  }

  together(write: (story: this) => unknown): this {
    const wasJoined = this.#isJoined;
    if (!wasJoined) this.#zxid += 1n;
    this.#isJoined = true;
    write(this);
    this.#isJoined = wasJoined;
    return this;
  }

  fenced(path: string, text: string, token: string): this {
    return this.together(() => this.put(path, text).put(`${path}/token`, token));
  }

  /** The following writes are those of this author. */
  as(author: bigint): this {
    this.#author = author;
    return this;
  }

  /** Marks the state that `undo` goes back to. */
  at(): this {
    [this.#at, this.#past] = [this.#zxid, this.#entries()];
    return this;
  }

  /** The servers forget all changes so far. */
  forget(): this {
    [this.#rememberedAfter, this.changes.length] = [this.#zxid, 0];
    return this;
  }

  get zxid(): bigint {
    return this.#zxid;
  }

  read(): { present: Snapshot; znodes: ZnodeChanges } {
    const disposable = { root: '/r', zxid: this.#zxid, notes: [], [Symbol.dispose]: () => undefined };
    const present = Object.assign(this.#entries(), disposable);
    return { present, znodes: new ZnodeChanges(present, this.changes) };
  }

  async undo({ isBackup = false, partialThrough = 0n, by = undefined as Set<bigint> | undefined } = {}) {
    const { present, znodes } = this.read();
    const listing = {
      changes: this.changes,
      rememberedAfter: this.#rememberedAfter,
      partialThrough,
    } as Partial<ChangeListing>;
    const past = {
      root: '/r',
      zxid: this.#at,
      entries: () => this.#past,
      isBackup,
      isForeign: false,
      only: by && { at: this.#at, by },
    };
    using target = await targetOf(past, present, { listing: listing as ChangeListing, znodes });
    return {
      values: Object.fromEntries([...target].filter(textOf).map((each) => [each.path, textOf(each)])),
      named: target.notRestored.map((path) => path.slice('/r'.length)),
      hasZnodes: target.hasZnodes,
      notes: target.notes.join('\n'),
      entries: [...target],
      steps: [...undoSteps(target, present, znodes.recipes)()].filter(({ kind }) => kind !== 'unchanged'),
    };
  }

  #entries(): Entry[] {
    return [...this.#tree.values()].sort((a, b) => comparePaths(a.path, b.path));
  }

  #list(
    type: PastChange['type'],
    path: string,
    old: Entry | undefined,
    deleted: PastChange['deleted'],
    dataLength: number,
  ): void {
    if (!this.#isJoined) this.#zxid += 1n;
    const previousData = old?.data ?? null;
    this.changes.push({
      type,
      path: `/r${path}`,
      zxid: this.#zxid,
      timeMs: 0,
      caller: '',
      author: this.#author,
      dataLength,
      previousData,
      deleted,
    });
  }
}

/** What happens, the values after `undo` unless they are empty, and the paths that it names. */
type Row = readonly [what: string, tell: (story: Story) => Story, values: Record<string, unknown>, named?: string[]];

function check(rows: readonly Row[]): void {
  test.for(rows)('%s', async ([, tell, values, named = []]) => {
    const result = await tell(new Story()).undo();
    expect({ values: result.values, named: result.named }).toEqual({ values, named });
  });
}

describe("the application's data", () => {
  check([
    [
      'goes back',
      (s) => s.put('/a', '1').put('/b', '1').at().put('/a', '2').remove('/b').put('/c', '2'),
      { '/a': '1', '/b': '1' },
    ],
    ['that came later does not return', (s) => s.at().put('/a/b', '1').remove('/a'), {}],
    [
      'cannot replace an ephemeral znode',
      (s) => s.put('/a/b', '1').at().remove('/a').put('/a', '', { ephemeral: true }),
      {},
      ['/a', '/a/b'],
    ],
  ]);
});

describe('a deleted znode', () => {
  const deleted = (s: Story, attributes: Partial<Entry>): Story => s.put('/a', '1', attributes).at().remove('/a');
  const [QUOTA, BACK] = [{ hasQuota: true }, { '/a': '1' }];
  check([
    ['is named if it had a quota', (s) => deleted(s, QUOTA), BACK, ['/a']],
    ['is named if it was created again without its quota', (s) => deleted(s, QUOTA).put('/a', '1'), BACK, ['/a']],
    ['is not named once it has a quota again', (s) => deleted(s, QUOTA).put('/a', '2', QUOTA), BACK],
    ['is named if it was created again without its TTL', (s) => deleted(s, TTL).put('/a', '1'), BACK, ['/a']],
    ['is named if it was created again with a TTL', (s) => deleted(s, {}).put('/a', '1', TTL), BACK, ['/a']],
    [
      'is not named if it had expired',
      (s) => s.put('/a', '1', TTL).at().remove('/a', { expired: true }).put('/a', '1'),
      BACK,
    ],
  ]);

  test('still needs its ACL if it was created again beyond the change history', async () => {
    const { entries } = await deleted(new Story(), { hasAcl: true }).put('/a', '1').forget().undo();
    expect(entries.at(-1)).toMatchObject({ hasAcl: true });
  });

  test('still needs its ACL if the zxid of its new creation was not read', async () => {
    const { entries } = await deleted(new Story(), { hasAcl: true }).put('/a', '1', { czxid: 0n }).undo();
    expect(entries.at(-1)).toMatchObject({ hasAcl: true });
  });

  test.for([{ hasAcl: true }, { container: true }])('still needs %o if it has its value again', async (attributes) => {
    const { entries } = await deleted(new Story(), attributes).put('/a', '1').undo();
    expect(entries.at(-1)).toMatchObject(attributes);
  });
});

describe('a fenced znode', () => {
  const at1 = (s: Story): Story => s.put('/x', '0').fenced('/x', '1', T1).at();
  const at50 = (s: Story): Story => at1(s).fenced('/x', '50', T2);
  const latest = { '/x': '50', '/x/token': T2 };
  const raised = expect.toSatisfy((token: string) => BigInt(token) > FIRST_ZXID) as unknown;
  check([
    ['keeps its progress', at50, latest],
    ['returns after an overwrite', (s) => at50(s).put('/x', 'oops').put('/x/token', 'oops'), latest],
    ['returns after a deletion znode by znode', (s) => at50(s).removeOneByOne('/x'), latest],
    ['returns although it came later', (s) => s.at().put('/x', '0').fenced('/x', '50', T2).remove('/x'), latest],
    ['replaces what the service has created again', (s) => at50(s).remove('/x').put('/x', '0'), latest],
    ['drops the write of a stale holder', (s) => at50(s).remove('/x/token').fenced('/x', 'stale', T1), latest],
    ['is not named after an earlier undo', (s) => at50(s).remove('/x').put('/x', '50').put('/x/token', T2), latest],
    [
      'is named if holders have started again',
      (s) => at50(s).remove('/x').put('/x', '0').fenced('/x', '1', T3),
      { '/x': '1', '/x/token': T3 },
      ['/x'],
    ],
    [
      'stops a holder that has read the wrong value',
      (s) => at50(s).put('/x', '0').put('/x/token', T3),
      { '/x': '50', '/x/token': raised },
    ],
    [
      'accepts the first token after a move',
      (s) =>
        s
          .put('/x/token', `${2n ** 40n}`)
          .at()
          .put('/x/token', `0${T1}`),
      { '/x/token': `0${T1}` },
    ],
    [
      'accepts no lower token after that',
      (s) => s.put('/x/token', `0${T2}`).at().put('/x/token', `0${T1}`),
      { '/x/token': `0${T2}` },
    ],
    [
      "is named if it may be the application's",
      (s) => s.put('/token', '12').at().put('/token', '99'),
      { '/token': '99' },
      ['/token'],
    ],
    ['keeps progress that is forgotten', (s) => at50(s).forget(), latest],
    ['returns, and is named, with progress that is forgotten', (s) => at50(s).forget().remove('/x'), latest, ['/x']],
    [
      'keeps forgotten progress from which a holder has continued',
      (s) => at50(s).forget().fenced('/x', '51', T3).remove('/x'),
      { '/x': '51', '/x/token': T3 },
    ],
    [
      'is named if it was deleted after a forgotten overwrite',
      (s) => at50(s).put('/x', 'oops').forget().remove('/x'),
      { ...latest, '/x': 'oops' },
      ['/x'],
    ],
    [
      'is named after a forgotten overwrite',
      (s) => at50(s).put('/x', 'oops').forget(),
      { ...latest, '/x': 'oops' },
      ['/x'],
    ],
    [
      'is named after a forgotten overwrite whose zxid was not read',
      (s) =>
        at50(s)
          .put('/x', 'oops', { mzxid: undefined as never })
          .forget(),
      { ...latest, '/x': 'oops' },
      ['/x'],
    ],
    [
      'is named after a forgotten deletion',
      (s) => at50(s).remove('/x').forget(),
      { '/x': '1', '/x/token': raised },
      ['/x'],
    ],
    [
      'is named after a forgotten new start',
      (s) => at50(s).remove('/x').put('/x', '0').fenced('/x', '1', T1).forget(),
      { '/x': '1', '/x/token': raised },
      ['/x'],
    ],
    [
      "keeps another cluster's token",
      (s) => s.put('/x/token', `+${T1}`).at().remove('/x/token').forget(),
      { '/x/token': `+${T1}` },
      ['/x/token'],
    ],
  ]);
});

test('a fenced value that the user names goes back, with a note if that loses progress', async () => {
  const story = new Story().fenced('', '1', T1).at().put('', 'oops');
  expect(await story.undo()).toMatchObject({ values: { '': '1' }, notes: '' });
  const { values, notes } = await story.fenced('', '2', T2).undo();
  expect(values).toEqual({ '': '1', '/token': T2 });
  expect(notes).toContain('loses what lock holders have written');
});

test('a fenced value that the user names gets that note if its progress may be forgotten', async () => {
  const story = new Story().fenced('', '1', T1).at().fenced('', '2', T2).forget();
  expect((await story.undo()).notes).toContain('loses what lock holders have written');
});

test('a note says if the holder that wrote a wrong value can still write', async () => {
  const story = new Story().fenced('', '1', T1).at().fenced('', 'oops', T2);
  expect((await story.undo()).notes).toContain('(/r/token) still admits');
  const { notes } = await story.put('/token', T3).undo();
  expect(notes).toContain('Raised');
  expect(notes).not.toContain('still admits');
});

test("a holder's write is pointed out, unless it is of the named znode and so is listed", () => {
  const story = new Story().put('/x', '0').fenced('/x', '1', T1).put('/x', 'oops').fenced('', '1', T1);
  const { znodes } = story.read();
  expect(story.changes.filter((each) => znodes.isFencedWrite(each))).toEqual([story.changes[2]]);
});

test('a note says what a value lacks from which clients have continued', async () => {
  const story = new Story().put('/x', '0').fenced('/x', '50', T1).at().put('/x', '0').fenced('/x', '1', T2);
  expect((await story.undo()).notes).toMatch(/\(\/r\/x\).* lacks what was there before.*`history <path>`/);
});

describe('a queue', () => {
  const [A, B] = ['/items/item-0000000000', '/items/item-0000000001'];
  const ACKNOWLEDGED = { afterEphemeral: true };
  const itemsAfter = async (story: Story): Promise<string[]> => Object.values((await story.undo()).values);

  test('gets back what was not acknowledged, also if it came later', async () => {
    const story = new Story().put(A, 'a').at().put(B, 'b').remove(A, ACKNOWLEDGED).put(B, 'oops').remove('/items');
    const renamed = `/items/0x${story.zxid.toString(16)}-item-0000000001`;
    expect(await story.undo()).toMatchObject({ values: { [renamed]: 'b' }, named: [] });
    expect(await itemsAfter(story.put(renamed, 'b'))).toEqual(['b']);
    expect(await itemsAfter(story.remove(renamed, ACKNOWLEDGED))).toEqual([]);
  });

  test('leaves out acknowledged items, with a note', async () => {
    const story = new Story().put(A, 'a').at().put(B, 'b').remove(A, ACKNOWLEDGED).remove(B, ACKNOWLEDGED);
    const { named, notes } = await story.undo();
    expect(named).toEqual([]);
    expect(notes).toContain(`Left out 2 znodes (/r${A}, /r${B}), which consumers have acknowledged`);
  });

  test('takes no batch of deletions for an acknowledgement', async () => {
    const story = new Story().put(A, 'a').put(B, 'b').at();
    expect(await itemsAfter(story.together((s) => s.remove(A, ACKNOWLEDGED).remove(B)))).toEqual(['a', 'b']);
  });

  check([
    [
      'names an item that was delivered with a wrong value',
      (s) => s.put(A, 'a').at().put(A, 'oops').remove(A, ACKNOWLEDGED),
      {},
      [A],
    ],
    [
      'names copied items',
      (s) =>
        s
          .put('/items', '')
          .at()
          .together(() => s.put(A, 'a').put(B, 'b')),
      { [A]: 'a', [B]: 'b' },
      [A, B],
    ],
    ['names an item whose end is forgotten', (s) => s.put(A, 'a').at().remove(A).forget(), {}, [A]],
  ]);
});

describe('a job', () => {
  const record = (plannedAt: number, more = {}): string =>
    JSON.stringify({ format: 1, cron: '* * * * *', runs: [], plannedAt, ...more });
  const [PAUSED, PAST, PERIOD] = ['/j/paused', '/j/resumed-0000000001', '{"from":1,"until":2}'];
  const at2 = (s: Story): Story => s.put('/j', record(1)).at().put('/j', record(2));
  const resume = (s: Story): Story =>
    at2(s)
      .put(PAUSED, 'p')
      .together(() => s.remove(PAUSED).put(PAST, PERIOD));
  check([
    [
      'that came later returns with its pause',
      (s) => s.at().put('/j', record(2)).put(PAUSED, 'p').put('/j/run-now', 'r').removeOneByOne('/j'),
      { '/j': record(2), [PAUSED]: 'p' },
    ],
    ['that was resumed returns without it', (s) => resume(s).removeOneByOne('/j'), { '/j': record(2), [PAST]: PERIOD }],
    [
      'loses a past pause that is on record',
      (s) => resume(s).together(() => s.put('/j', record(3)).remove(PAST)),
      { '/j': record(3) },
    ],
    ['gets its record back after an import of an old one', (s) => at2(s).put('/j', record(1)), { '/j': record(2) }],
    [
      'follows a step of the clock',
      (s) => at2(s).put('/j', record(1, { clockStep: {} })),
      { '/j': record(1, { clockStep: {} }) },
    ],
    [
      'drops a run in progress',
      (s) =>
        at2(s)
          .put('/j', record(3, { current: { token: '5' } }))
          .remove('/j'),
      { '/j': record(3) },
    ],
    [
      'is named if an instance has created it again',
      (s) => at2(s).remove('/j').put('/j', record(9)),
      { '/j': record(9) },
      ['/j'],
    ],
    [
      'is named if its last record is forgotten',
      (s) => s.put('/j/own', 'x').put('/j', record(1)).at().remove('/j').forget(),
      { '/j/own': 'x' },
      ['/j'],
    ],
  ]);
});

describe('a TTL znode', () => {
  test('is set as a routine, unless the value changes', () => {
    const routine = (path: string): boolean[] => {
      const story = new Story().put(path, 'a', TTL).put(path, 'a').put(path, 'b').put(path, 'b');
      const { znodes } = story.read();
      return story.changes.slice(-3).map((change) => znodes.isRoutine(change));
    };
    expect(routine('/t')).toEqual([true, false, true]);
    expect(routine('')).toEqual([true, false, true]);
  });

  const leased = (s: Story): Story => s.put('/t', 'a', TTL).at();
  check([
    [
      'gets its value back if the user names it',
      (s) => s.put('', 'good', TTL).at().put('', 'oops').put('', 'oops'),
      { '': 'good' },
    ],
    ['is not named after a renewal', (s) => leased(s).put('/t', 'a'), { '/t': 'a' }],
    ['stays, and is named, after a takeover', (s) => leased(s).put('/t', 'b'), { '/t': 'b' }, ['/t']],
    ['stays, and is named, after a forgotten one', (s) => leased(s).put('/t', 'b').forget(), { '/t': 'b' }, ['/t']],
    ['is not named once its value is back', (s) => leased(s).put('/t', 'b').put('/t', 'a'), { '/t': 'a' }],
    [
      'is named if a lock holder has continued from an overwrite',
      (s) => leased(s).put('/t', 'oops').fenced('/t', '1', T1),
      { '/t': '1', '/t/token': T1 },
      ['/t'],
    ],
    [
      'keeps the value of a later owner',
      (s) => s.put('/t', 'a', TTL).at().remove('/t', { expired: true }).put('/t', 'b', TTL).put('/t', 'c'),
      { '/t': 'c' },
    ],
    ['returns with its parent', (s) => s.at().put('/p/t', 'a', TTL).remove('/p'), { '/p/t': 'a' }],
    [
      'is named if it was deleted alone',
      (s) => s.put('/t', 'a', TTL).at().put('/claim', '', TTL).remove('/t').remove('/claim'),
      {},
      ['/claim', '/t'],
    ],
    ['is not named once it is back', (s) => s.put('/t', 'a', TTL).at().remove('/t').put('/t', 'a', TTL), { '/t': 'a' }],
    ['is not named if it was a later lease', (s) => s.at().put('/t', 'owner', TTL).remove('/t'), {}],
    [
      'returns if it is a record of runOnce',
      (s) => s.at().put('/done/1', T1, TTL).remove('/done/1'),
      { '/done/1': T1 },
    ],
    [
      'keeps the progress of lock holders',
      (s) => s.put('/t', '0', TTL).at().fenced('/t', '1', T1),
      { '/t': '1', '/t/token': T1 },
    ],
    [
      'returns, and is named, if its end is forgotten',
      (s) => s.put('/t', 'a', TTL).at().remove('/t').forget(),
      { '/t': 'a' },
      ['/t'],
    ],
  ]);
});

describe('a sequential znode of another library', () => {
  const TASK = '/q/task-0000000000';
  check([
    [
      'does not name a later parent that returns for another child',
      (s) => s.at().put(TASK, 'a').remove(TASK).put('/q/t', 'a', TTL).remove(''),
      { '/q/t': 'a' },
    ],
    ['returns with its parent', (s) => s.put(`${TASK}/params`, 'p').at().remove('/q'), { [`${TASK}/params`]: 'p' }],
    [
      'does not return through its child',
      (s) => s.put(TASK, 'a').put(`${TASK}/params`, 'p').at().remove(TASK),
      {},
      [TASK],
    ],
    ['that came later keeps its state', (s) => s.at().put(TASK, 'pending').put(TASK, 'done'), { [TASK]: 'done' }],
    ['that came later counts as consumed', (s) => s.at().put(`${TASK}/token`, T1).remove(TASK), {}],
    ['is named if its parent was deleted next', (s) => s.at().put(TASK, 'a').removeOneByOne('/q'), {}, [TASK]],
    [
      'names a later parent that was deleted with more',
      (s) => s.at().put(TASK, 'a').remove(TASK).remove(''),
      {},
      ['/q'],
    ],
    [
      'is named if another has its name',
      (s) => s.put(TASK, 'a').at().remove('/q').put(TASK, 'b'),
      { [TASK]: 'b' },
      [TASK],
    ],
  ]);

  test('does not bring back a parent that existed neither then nor now', async () => {
    const story = new Story().at().put('/q', 'open').put(TASK, 'a').remove(TASK).remove('/q');
    expect(await story.undo()).toMatchObject({
      steps: [],
      named: [TASK],
      notes: expect.stringContaining('(/r/q)') as unknown,
    });
  });
});

test('forgotten changes of TTL znodes put no other znode in doubt', async () => {
  const story = new Story().put('/x', '0').fenced('/x', '1', T1).at().put('/x', 'oops');
  story.changes.length = 0;
  const partial = await story.undo({ isBackup: true, partialThrough: story.zxid });
  expect(partial).toEqual(await story.undo({ isBackup: true }));
});

test('only a backup is compared with the TTL znodes whose changes are forgotten', async () => {
  const story = new Story().put('/t', 'a', TTL).at().put('/t', 'b');
  story.changes.length = 0;
  const named = async (isBackup: boolean) => (await story.undo({ isBackup, partialThrough: story.zxid })).named;
  expect([await named(true), await named(false)]).toEqual([['/t'], []]);
});

test('a path is found if it existed only in between, so that an undo can be repeated', async () => {
  const story = new Story().remove('').at();
  expect(await story.undo()).toMatchObject({ hasZnodes: false });
  const result = await story.put('', 'oops').remove('').undo();
  expect(result).toMatchObject({ hasZnodes: true, steps: [], named: [] });
  expect(result.notes).toContain('Nothing is restored');
});

test('guarded znodes are written first, each in one transaction with its guards', async () => {
  const job = JSON.stringify({ format: 1, cron: '', runs: [] });
  const story = new Story()
    .put('/a', 'a')
    .put('/j', job)
    .put('/j/paused', 'p')
    .put('/x/child', 'c')
    .fenced('/x', '1', T1);
  const { steps } = await story.at().remove('').undo();
  expect(steps.map(({ path, keepsNext = 0 }) => `${path} ${keepsNext}`)).toEqual([
    '/r 0',
    '/r/j 1',
    '/r/j/paused 0',
    '/r/x 1',
    '/r/x/token 0',
    '/r/a 0',
    '/r/x/child 0',
  ]);
});

test.each(['release', 'set'])('a lease of a backup stays, and is named, if only its %s is forgotten', async (what) => {
  const story = new Story().put('/lease', 'a', TTL);
  const [zxid, entries] = [story.zxid, [...story.read().present]];
  if (what === 'release') story.remove('/lease');
  story.put('/lease', 'b', TTL).forget();
  const { present, znodes } = story.read();
  const listing = {
    changes: story.changes,
    rememberedAfter: 0n,
    partialThrough: story.zxid,
  } as unknown as ChangeListing;
  const past = { root: '/r', zxid, entries: () => entries, isBackup: true, isForeign: false };
  using target = await targetOf(past, present, { listing, znodes });
  expect(target.notRestored).toEqual(['/r/lease']);
  expect([...target].map(textOf)).toEqual(['', 'b']);
});

describe('with --by', () => {
  const [WRONG, OTHER, SERVERS] = [2n, 3n, 0n];
  const start = (s: Story): Story => s.put('/a', '1').put('/b', '1').at().as(WRONG);
  const rows: readonly Row[] = [
    [
      "only that client's writes go back",
      (s) => start(s).put('/a', '2').put('/c', '2').as(OTHER).put('/b', '3').put('/d', '3'),
      { '/a': '1', '/b': '3', '/d': '3' },
    ],
    ["another client's deletion stays", (s) => start(s).put('/a', '2').as(OTHER).remove('/b'), { '/a': '1' }],
    [
      'a znode that another client has written since stays',
      (s) => start(s).put('/a', '2').remove('/b').as(OTHER).put('/a', '3').put('/b', '3'),
      { '/a': '3', '/b': '3' },
      ['/a', '/b'],
    ],
    [
      'so does one that another client has deleted since',
      (s) => start(s).put('/a', '2').as(OTHER).remove('/a'),
      { '/b': '1' },
      ['/a'],
    ],
    [
      'and one that both have written in turn',
      (s) => start(s).put('/a', '2').as(OTHER).put('/a', '3').as(WRONG).put('/a', '4'),
      { '/a': '4', '/b': '1' },
      ['/a'],
    ],
    [
      'a znode that is already back is not named',
      (s) => start(s).put('/a', '2').put('/c', '2').as(OTHER).put('/a', '1').remove('/c'),
      { '/a': '1', '/b': '1' },
    ],
    [
      'a znode gets what another client wrote before the mistake',
      (s) => start(s).as(OTHER).put('/a', '3').put('/c', '3').as(WRONG).put('/a', '2').remove('/c'),
      { '/a': '3', '/b': '1', '/c': '3' },
    ],
    [
      "a new znode stays for another client's child",
      (s) => s.at().as(WRONG).put('/c', '2').as(OTHER).put('/c/d', '3'),
      { '/c': '2', '/c/d': '3' },
      ['/c'],
    ],
    [
      'a child does not return if another client has deleted its parent',
      (s) => s.put('/a/b', '1').at().as(WRONG).remove('/a/b').as(OTHER).remove('/a'),
      {},
      ['/a/b'],
    ],
    [
      'a container that the servers have deleted returns with its child',
      (s) =>
        s.put('/a', 'c', { container: true }).put('/a/b', '1').at().as(WRONG).remove('/a/b').as(SERVERS).remove('/a'),
      { '/a': 'c', '/a/b': '1' },
    ],
    [
      'but not one that another client has deleted',
      (s) =>
        s.put('/a', 'c', { container: true }).put('/a/b', '1').at().as(WRONG).remove('/a/b').as(OTHER).remove('/a'),
      {},
      ['/a/b'],
    ],
    [
      'a deletion without an author counts as that of another client',
      (s) => start(s).put('/a', '2').as(SERVERS).remove('/a'),
      { '/b': '1' },
      ['/a'],
    ],
    [
      'a znode that another client had deleted before the mistake is deleted again',
      (s) => start(s).as(OTHER).remove('/a').as(WRONG).put('/a', '2'),
      { '/b': '1' },
    ],
    [
      'a new znode that another client has written stays, even if it is empty',
      (s) => s.at().as(WRONG).put('/c', '2').put('/d', '').as(OTHER).put('/c', '3').put('/d', ''),
      { '/c': '3' },
      ['/c', '/d'],
    ],
    [
      'a value is named if another client has created its znode again without one, and the reverse',
      (s) =>
        s.put('/a', '1').put('/b', '').at().as(WRONG).remove('/a').remove('/b').as(OTHER).put('/a', '').put('/b', '3'),
      { '/b': '3' },
      ['/a', '/b'],
    ],
    [
      'a TTL znode that the user has named keeps the value of another client',
      (s) => s.put('', '1', TTL).at().as(WRONG).put('', '2').as(OTHER).put('', '3'),
      { '': '3' },
      [''],
    ],
    [
      'a fenced value returns as its holder last wrote it',
      (s) => s.fenced('/v', '1', T1).at().as(OTHER).fenced('/v', '2', T2).as(WRONG).remove('/v'),
      { '/v': '2', '/v/token': T2 },
    ],
  ];
  test.for(rows)('%s', async ([, tell, values, named = []]) => {
    const result = await tell(new Story()).undo({ by: new Set([WRONG]) });
    expect({ values: result.values, named: result.named }).toEqual({ values, named });
  });

  test('the token of a holder that may have read the wrong value is raised', async () => {
    const story = new Story().fenced('/v', '1', T1).at().as(WRONG).put('/v', 'oops').as(OTHER).put('/v/token', T2);
    const { values } = await story.undo({ by: new Set([WRONG]) });
    expect(values['/v']).toBe('1');
    expect(BigInt(values['/v/token']!)).toBeGreaterThan(BigInt(T2));
  });
});
