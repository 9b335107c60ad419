import type { ChildrenOptions, ChildrenPage, Client } from '@zkl/client-sdk';

const AHEAD = 32;
/** Each level may have its own pages ahead. A page has at most 1 MiB. */
const HELD_PAGES_MAX = 128;

/**
 * Lists znodes for a caller that descends depth-first. The first pages of the next parents are
 * requested ahead, so that a tree does not cost a round trip for each parent.
 */
export class OrderedWalk {
  readonly #client: Pick<Client, 'listChildren'>;
  readonly #options: () => ChildrenOptions;
  /** The parents that the caller has yet to list. The last one is next. */
  readonly #waiting: string[] = [];
  readonly #ahead = new Map<string, Promise<ChildrenPage | undefined>>();

  /** @param options - Called for each request. */
  constructor(client: Pick<Client, 'listChildren'>, options: () => ChildrenOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** @param descends - The caller lists each child that has children, before the next page. */
  async *pages(path: string, descends = true): AsyncGenerator<ChildrenPage> {
    if (this.#waiting.at(-1) === path) this.#waiting.pop();
    const requested = this.#ahead.get(path);
    this.#ahead.delete(path);
    let page = (await requested) ?? (await this.#list(path));
    for (;;) {
      for (const child of descends ? page.children.toReversed() : [])
        if (child.stat!.numChildren > 0) this.#waiting.push(child.path);
      this.#requestAhead();
      yield page;
      if (!page.more) return;
      page = await this.#list(path, { startAfter: page.children.at(-1)?.name, atLeast: page.zxid });
    }
  }

  /** A failed request is repeated in its turn: it may have timed out while a pager waited. */
  #requestAhead(): void {
    for (const path of this.#waiting.slice(-AHEAD).reverse()) {
      if (this.#ahead.has(path) || this.#ahead.size === HELD_PAGES_MAX) continue;
      this.#ahead.set(
        path,
        this.#list(path).catch(() => undefined),
      );
    }
  }

  #list(path: string, after?: ChildrenOptions): Promise<ChildrenPage> {
    return this.#client.listChildren(path, { ...this.#options(), ...after, withStat: true });
  }
}
