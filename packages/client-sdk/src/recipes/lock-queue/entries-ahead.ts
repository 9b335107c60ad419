import { formatEntryName, lockEntryOf, parseEntryName, type EntryName } from '@zkl/wire/internal';
import type { Child, ChildrenPage, Stat } from '../../base/api/results.ts';
import type { ZklError } from '../../base/api/zkl-error.ts';
import type { Session } from '../../client/api/session.ts';
import { RECIPE_CALL_OPTIONS, type OwnZnode } from '../internal/ownership/own-znode.ts';

/** The page size for listing a queue. Most queues fit into one page. */
export const QUEUE_PAGE_SIZE = 64;
/** The first character that sorts after all digits. */
export const AFTER_DIGITS = ':';

/** The queue entries among `names`, sorted by sequence number. */
export function queueOf(names: readonly string[]): readonly EntryName[] {
  return names.flatMap((name) => parseEntryName(name) ?? []).sort((a, b) => a.number - b.number);
}

/** The queue entry of a child that was listed with its stat, if it is a contender. */
export function contenderOf({ name, stat }: Child): EntryName | undefined {
  return lockEntryOf(name, stat?.ephemeralOwner !== 0n);
}

/**
 * Whether a listing may jump over all names that continue this prefix with a digit. After a prefix
 * of only hexadecimal digits, or none, those would include kazoo's entries.
 */
export function canSkip({ prefix }: EntryName): boolean {
  return /[^\da-f]/.test(prefix);
}

/** A missing parent znode counts as an empty one. */
export function pageOf(
  answer: { readonly kind: 'children'; readonly page: ChildrenPage } | { readonly kind: 'failed'; error: ZklError },
): Pick<ChildrenPage, 'children' | 'more'> & Partial<Pick<ChildrenPage, 'stat'>> {
  if (answer.kind !== 'failed') return answer.page;
  if (answer.error.code !== 'NO_NODE') throw answer.error;
  return { children: [], more: false };
}

/** What is known about the entries ahead of our own. */
export interface Ahead {
  /** The nearest earlier entry that blocks ours, which is the one to wait for. */
  readonly blocker: EntryName | undefined;
  /**
   * No entry lies between `blocker` and ours; if `blocker` is undefined, no entry is ahead at
   * all. Also false if the listing was incomplete.
   */
  readonly isNext: boolean;
  /** `blocker` is the only entry ahead of ours. Also false if the listing was incomplete. */
  readonly isSecond: boolean;
  /** The zxid of a state that contained both `blocker` and our entry. */
  readonly zxid: bigint;
  /** The last write to our entry in that state. */
  readonly mzxid: bigint;
}

/**
 * Finds the entries ahead of our own, at a cost that does not depend on the length of the queue.
 * Children are listed in name order, so the entries of each prefix are contiguous: the oldest come
 * first, and our nearest predecessors sort just below our sequence number. The whole queue is
 * listed only if there is a long gap in the numbers.
 */
export class EntriesAhead {
  readonly #session: Session;
  readonly #parentPath: string;
  readonly #own: EntryName & OwnZnode;
  readonly #waitsFor: ((prefix: string) => boolean) | undefined;

  /**
   * @param waitsFor - Whether earlier entries with this name prefix block ours. If undefined, all
   *   earlier entries do.
   */
  constructor(
    session: Session,
    parentPath: string,
    own: EntryName & OwnZnode,
    waitsFor: ((prefix: string) => boolean) | undefined,
  ) {
    this.#session = session;
    this.#parentPath = parentPath;
    this.#own = own;
    this.#waitsFor = waitsFor;
  }

  /**
   * Guesses the blocking entry without a read: the entry with our prefix and the preceding sequence
   * number. That entry may have been deleted, or may never have existed. Undefined if entries with
   * our prefix do not block ours.
   *
   * @param count - The length of the queue before our entry was added.
   */
  guess(count: number): Ahead | undefined {
    const { prefix, czxid } = this.#own;
    const number = this.#own.number - 1;
    const blocker = { name: prefix + digits(number), prefix, number };
    if (number < 0 || !this.#blocks(blocker)) return undefined;
    return { blocker, isNext: true, isSecond: count === 1, zxid: czxid, mzxid: czxid };
  }

  /** Whether the entry at `path` exists and is older than ours. */
  async existsAhead(path: string): Promise<boolean> {
    return this.#isOlder(await this.#session.exists(path, this.#options));
  }

  /** Like `read`, but reads only our entry and the guessed one. Undefined unless both exist. */
  async confirmGuess(count: number): Promise<Ahead | undefined> {
    const guess = this.guess(count);
    if (guess?.blocker === undefined) return undefined;
    const reads = [{ exists: this.#own.path }, { exists: `${this.#parentPath}/${guess.blocker.name}` }] as const;
    const { answers, zxid } = await this.#session.multiRead(reads, this.#options);
    const [own, other] = answers.map((answer) => (answer.kind === 'failed' ? undefined : answer.stat));
    return own?.czxid === this.#own.czxid && this.#isOlder(other) ? { ...guess, zxid, mzxid: own.mzxid } : undefined;
  }

  #isOlder(stat: Stat | undefined): boolean {
    return stat !== undefined && stat.ephemeralOwner !== 0n && stat.czxid < this.#own.czxid;
  }

  /** Reads the queue. Undefined if our entry has been deleted. */
  async read(): Promise<Ahead | undefined> {
    const { path, czxid, prefix } = this.#own;
    // Two pages are usually enough: the start of the queue, and the names that sort after all
    // entries with our prefix.
    const reads = [
      { exists: path },
      { children: this.#parentPath, withStat: true, pageSize: QUEUE_PAGE_SIZE },
      { children: this.#parentPath, withStat: true, pageSize: QUEUE_PAGE_SIZE, startAfter: prefix + AFTER_DIGITS },
    ] as const;
    const { answers, zxid } = await this.#session.multiRead(reads, this.#options);
    const [own, first, others] = answers;
    if (own.kind === 'failed') throw own.error;
    if (own.stat?.czxid !== czxid || first.kind === 'failed' || others.kind === 'failed') return undefined;
    const blocker = await this.#last(first.page, others.page);
    const before = first.page.more ? undefined : this.#before(first.page);
    const isSeen = before !== undefined && before.at(-1)?.name === blocker?.name;
    return {
      blocker,
      isNext: this.#waitsFor === undefined || isSeen,
      isSecond: blocker !== undefined && before?.length === 1,
      zxid,
      mzxid: own.stat.mzxid,
    };
  }

  /**
   * Finds the nearest earlier entry that blocks ours. The pages need not be read at the same zxid,
   * because earlier entries can only disappear and are never recreated.
   */
  async #last(first: ChildrenPage, others: ChildrenPage): Promise<EntryName | undefined> {
    let last: EntryName | undefined;
    // Skipped entries that are far ahead of ours matter only if no prefix has a near one.
    let hasSkippedFar = false;
    for (let page = first; ;) {
      last = later(last, this.#lastOf(page));
      const end = page.children.at(-1);
      if (!page.more || end === undefined) {
        const isNear = last !== undefined && last.number >= this.#own.number - QUEUE_PAGE_SIZE;
        return hasSkippedFar && !isNear ? this.#lastOfAll() : last;
      }
      const entry = contenderOf(end);
      if (entry === undefined || !canSkip(entry)) {
        page = await this.#page(end.name, 1_000);
        continue;
      }
      if (this.#blocks(entry)) {
        const nearby = await this.#page(entry.prefix + digits(this.#own.number - QUEUE_PAGE_SIZE - 1));
        // Other children among the entries can push our predecessor off this page.
        const isCut = nearby.more && (nearby.children.at(-1)?.name ?? '') < entry.prefix + digits(this.#own.number - 1);
        const near = this.#lastOf(nearby);
        if (isCut) return this.#lastOfAll();
        hasSkippedFar ||= near?.prefix !== entry.prefix;
        last = later(last, near);
      }
      page = entry.prefix === this.#own.prefix ? others : await this.#page(entry.prefix + AFTER_DIGITS);
    }
  }

  async #lastOfAll(): Promise<EntryName | undefined> {
    let last: EntryName | undefined;
    let startAfter: string | undefined;
    for (;;) {
      const page = await this.#page(startAfter, 1_000);
      last = later(last, this.#lastOf(page));
      startAfter = page.children.at(-1)?.name;
      if (!page.more || startAfter === undefined) return last;
    }
  }

  #page(startAfter: string | undefined, pageSize = QUEUE_PAGE_SIZE): Promise<ChildrenPage> {
    return this.#session.listChildren(this.#parentPath, { ...this.#options, withStat: true, startAfter, pageSize });
  }

  #lastOf(page: ChildrenPage): EntryName | undefined {
    return this.#before(page).findLast((entry) => this.#blocks(entry));
  }

  #before({ children }: ChildrenPage): readonly EntryName[] {
    return children
      .flatMap((child) => contenderOf(child) ?? [])
      .filter(({ number }) => number < this.#own.number)
      .sort((a, b) => a.number - b.number);
  }

  #blocks({ number, prefix }: EntryName): boolean {
    return number < this.#own.number && (this.#waitsFor?.(prefix) ?? true);
  }

  /** A local read is enough, from any server that has applied the creation of our entry. */
  get #options() {
    return { ...RECIPE_CALL_OPTIONS, consistency: 'local', atLeast: this.#own.czxid } as const;
  }
}

function later(a: EntryName | undefined, b: EntryName | undefined): EntryName | undefined {
  return a === undefined || (b !== undefined && b.number > a.number) ? b : a;
}

function digits(number: number): string {
  return formatEntryName('', Math.max(0, number));
}
