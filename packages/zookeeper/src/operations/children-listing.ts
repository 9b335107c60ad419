import { QUERY_CHILDREN } from '@zkl/wire';
import type { Link } from '../host-interface.ts';
import { JuteWriter } from '../jute.ts';

/** Small, because a page is read again whenever one of its names is created or deleted. */
const PAGE_NAMES = 256;

/** The names after the previous page's `last`, up to and including this one's. */
interface Page {
  last: string;
  count: number;
  encoded: Uint8Array;
}

/** The encoded names of a znode's children, read page by page while the znode may change. */
export class Listing {
  bytes = 0;
  /** True once a read was refused, for example because the znode is gone. */
  isBroken = false;
  readonly #link: Link;
  readonly #path: string;
  readonly #pages: Page[] = [];
  readonly #outdated = new Set<number>();
  #isComplete = false;

  constructor(link: Link, path: string) {
    this.#link = link;
    this.#path = path;
  }

  /** Reads the next page. Returns false if there are no more. */
  loadPage(): boolean {
    const { names, more } = this.#read(this.#pages.at(-1)?.last ?? '');
    if (names.length > 0) {
      this.#pages.push({ last: names.at(-1)!, count: 0, encoded: new Uint8Array(0) });
      this.#fill(this.#pages.at(-1)!, names);
    }
    this.#isComplete = !more;
    return more;
  }

  /** Notes that a child was created or deleted. Call `repair` before anything else is read. */
  onChange(name: string): void {
    let [low, high] = [0, this.#pages.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compareNames(name, this.#pages[middle]!.last) > 0) low = middle + 1;
      else high = middle;
    }
    if (low < this.#pages.length || this.#isComplete) this.#outdated.add(low);
  }

  repair(): void {
    const end = this.#pages.length;
    for (const index of this.#outdated) {
      if (index < end) this.#reload(this.#pages[index]!, this.#pages[index - 1]?.last ?? '');
      else while (this.loadPage());
    }
    this.#outdated.clear();
  }

  /** Writes the names as a vector, followed by `extra`. */
  write(out: JuteWriter, extra: readonly string[]): JuteWriter {
    out.int(this.#pages.reduce((sum, { count }) => sum + count, extra.length));
    for (const { encoded } of this.#pages) out.raw(encoded);
    for (const name of extra) out.text(name);
    return out;
  }

  #reload(page: Page, startAfter: string): void {
    const names: string[] = [];
    for (let more = true; more && compareNames(names.at(-1) ?? startAfter, page.last) < 0;) {
      const next = this.#read(names.at(-1) ?? startAfter);
      names.push(...next.names);
      more = next.more;
    }
    while (names.length > 0 && compareNames(names.at(-1)!, page.last) > 0) names.pop();
    this.#fill(page, names);
  }

  #fill(page: Page, names: readonly string[]): void {
    const out = new JuteWriter();
    for (const name of names) out.text(name);
    this.bytes += out.length - page.encoded.length;
    page.count = names.length;
    page.encoded = out.take();
  }

  #read(startAfter: string): { readonly names: readonly string[]; readonly more: boolean } {
    const query = { query: QUERY_CHILDREN, path: this.#path, startAfter, pageSize: PAGE_NAMES };
    const reply = this.isBroken ? undefined : this.#link.read(query);
    if (reply?.kind === 'children') return { names: reply.children.map(({ name }) => name), more: reply.more };
    this.isBroken = true;
    return { names: [], more: false };
  }
}

/** Children are sorted by their UTF-8 bytes, which is not the order of JavaScript's strings. */
function compareNames(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
