import type { ChildrenPage } from '../api/results.js';
import type { Session } from '../api/session.js';
import { PATIENTLY, type OwnZnode } from './own-znode.js';

/** Digits at the end of a sequential znode's name. */
const SUFFIX_CHARS = 10;
/** Places that are looked at together. Most queues are shorter. */
const LOOK = 64;
/** In the order of bytes the first after all digits. */
const AFTER_DIGITS = ':';

/** One place in a queue, as all see it. */
export interface Place {
  readonly name: string;
  /** What stands before the number. */
  readonly prefix: string;
  readonly number: number;
}

/** Undefined for a name that is not of a queue. */
export function placeOf(name: string): Place | undefined {
  const suffix = name.slice(-SUFFIX_CHARS);
  return /^\d{10}$/.test(suffix) ? { name, prefix: name.slice(0, -SUFFIX_CHARS), number: Number(suffix) } : undefined;
}

/** The queue in its order. */
export function queueOf(names: readonly string[]): readonly Place[] {
  return names.flatMap((name) => placeOf(name) ?? []).sort((a, b) => a.number - b.number);
}

/** What is seen of those before a place. */
export interface Ahead {
  /** Who is in the way, the last before the place: it is to leave first. */
  readonly inTheWay: Place | undefined;
  /**
   * Nobody is between those two; and where nobody is in the way, nobody is before at all. False
   * also when not all were seen.
   */
  readonly isNext: boolean;
  /** Nobody but the one in the way is before. False also when not all were seen. */
  readonly isSecond: boolean;
  /** A state in which it was there, and the own place too. */
  readonly zxid: bigint;
}

/**
 * Looks who is before a place. What that costs does not depend on how many wait: names are listed
 * in their order, so the first of each kind are found at the start of the kind, and the last ones
 * before the place shortly before its number. Only where there is a long gap the whole queue is
 * listed.
 */
export class PlacesAhead {
  readonly #session: Session;
  readonly #folder: string;
  readonly #own: Place & OwnZnode;
  readonly #waitsFor: ((prefix: string) => boolean) | undefined;

  /**
   * @param waitsFor - Whether places with this prefix that are before the own one keep it waiting.
   *   Undefined: all do.
   */
  constructor(
    session: Session,
    folder: string,
    own: Place & OwnZnode,
    waitsFor: ((prefix: string) => boolean) | undefined,
  ) {
    this.#session = session;
    this.#folder = folder;
    this.#own = own;
    this.#waitsFor = waitsFor;
  }

  /**
   * Who is most likely in the way, without a look: the place of the same kind with the number
   * before the own one. It may be gone, or never have been. Undefined when that kind is in nobody's
   * way.
   *
   * @param count - How many children the folder had before the own place was taken.
   */
  guess(count: number): Ahead | undefined {
    const { prefix, czxid } = this.#own;
    const number = this.#own.number - 1;
    const inTheWay = { name: prefix + digits(number), prefix, number };
    if (number < 0 || !this.#blocks(inTheWay)) return undefined;
    return { inTheWay, isNext: true, isSecond: count === 1, zxid: czxid };
  }

  /** Whether a place is there, and has been since before the own one was taken. */
  async isThere(path: string): Promise<boolean> {
    const stat = await this.#session.exists(path, this.#options);
    return stat !== undefined && stat.czxid < this.#own.czxid;
  }

  /** Undefined when the own place was removed. */
  async look(): Promise<Ahead | undefined> {
    const { path, czxid, prefix } = this.#own;
    // Mostly these say all: what comes first, and what comes after all places of the own kind.
    const reads = [
      { exists: path },
      { children: this.#folder, pageSize: LOOK },
      { children: this.#folder, pageSize: LOOK, startAfter: prefix + AFTER_DIGITS },
    ] as const;
    const { answers, zxid } = await this.#session.multiRead(reads, this.#options);
    const [own, first, others] = answers;
    if (own.kind === 'failed') throw own.error;
    if (own.stat?.czxid !== czxid || first.kind === 'failed' || others.kind === 'failed') return undefined;
    const inTheWay = await this.#last(first.page, others.page);
    const before = first.page.more ? undefined : this.#before(first.page);
    const isSeen = before !== undefined && before.at(-1)?.name === inTheWay?.name;
    return {
      inTheWay,
      isNext: this.#waitsFor === undefined || isSeen,
      isSecond: inTheWay !== undefined && before?.length === 1,
      zxid,
    };
  }

  /**
   * Who was seen in one state and not in another is gone: places are never taken again. So the
   * pages need not be of one state.
   */
  async #last(first: ChildrenPage, others: ChildrenPage): Promise<Place | undefined> {
    let last: Place | undefined;
    for (let page = first; ;) {
      last = later(last, this.#lastOf(page));
      const end = page.children.at(-1);
      if (!page.more || end === undefined) return last;
      const place = placeOf(end.name);
      if (place === undefined) {
        page = await this.#page(end.name);
        continue;
      }
      if (this.#blocks(place)) {
        const near = this.#lastOf(await this.#page(place.prefix + digits(this.#own.number - LOOK - 1)));
        if (near?.prefix !== place.prefix) return this.#lastOfAll();
        last = later(last, near);
      }
      page = place.prefix === this.#own.prefix ? others : await this.#page(place.prefix + AFTER_DIGITS);
    }
  }

  async #lastOfAll(): Promise<Place | undefined> {
    let last: Place | undefined;
    let startAfter: string | undefined;
    for (;;) {
      const page = await this.#page(startAfter, 1_000);
      last = later(last, this.#lastOf(page));
      startAfter = page.children.at(-1)?.name;
      if (!page.more || startAfter === undefined) return last;
    }
  }

  #page(startAfter: string | undefined, pageSize = LOOK): Promise<ChildrenPage> {
    return this.#session.listChildren(this.#folder, { ...this.#options, startAfter, pageSize });
  }

  #lastOf(page: ChildrenPage): Place | undefined {
    return this.#before(page).findLast((place) => this.#blocks(place));
  }

  #before({ children }: ChildrenPage): readonly Place[] {
    return queueOf(children.map(({ name }) => name)).filter(({ number }) => number < this.#own.number);
  }

  #blocks({ number, prefix }: Place): boolean {
    return number < this.#own.number && (this.#waitsFor?.(prefix) ?? true);
  }

  /** Any server will do that knows of the own place. */
  get #options() {
    return { ...PATIENTLY, consistency: 'local', atLeast: this.#own.czxid } as const;
  }
}

function later(a: Place | undefined, b: Place | undefined): Place | undefined {
  return a === undefined || (b !== undefined && b.number > a.number) ? b : a;
}

function digits(number: number): string {
  return String(Math.max(0, number)).padStart(SUFFIX_CHARS, '0');
}
