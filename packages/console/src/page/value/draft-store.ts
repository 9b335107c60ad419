/** An unsaved value. */
export interface Draft {
  readonly text: string;
  /** The mzxid of the value that was edited; undefined if the znode did not exist. */
  readonly baseMzxid: bigint | undefined;
  /** An earlier state of the text that the page has sent to be saved. A reload forgets it. */
  readonly sentText?: string | undefined;
}

type DraftStorage = Pick<Storage, 'getItem' | 'setItem' | 'removeItem' | 'key' | 'length'>;

/**
 * The drafts of one browser tab, by path. Every change is written to the storage, so that drafts
 * survive a reload. If the storage is full or unavailable, they are kept in memory.
 */
export class DraftStore {
  readonly #drafts = new Map<string, Draft>();
  readonly #unstored = new Set<string>();
  readonly #storage: DraftStorage | undefined;
  readonly #prefix: string;

  /** @param prefix - Precedes the path in each storage key. */
  constructor(storage: DraftStorage | undefined, prefix: string) {
    this.#storage = storage;
    this.#prefix = prefix;
    for (let index = 0; storage !== undefined && index < storage.length; index++) {
      const key = storage.key(index);
      if (!key?.startsWith(prefix)) continue;
      const [, base, text] = /^(\d*) (.*)$/s.exec(storage.getItem(key) ?? '') ?? [];
      if (text !== undefined)
        this.#drafts.set(key.slice(prefix.length), { text, baseMzxid: base ? BigInt(base) : undefined });
    }
  }

  get paths(): string[] {
    return [...this.#drafts.keys()];
  }

  get(path: string): Draft | undefined {
    return this.#drafts.get(path);
  }

  /** False if the path has a draft that a reload would lose. */
  isStored(path: string): boolean {
    return !this.#unstored.has(path);
  }

  set(path: string, draft: Draft): void {
    // If the new text does not fit, a reload must not bring back an older one.
    this.delete(path);
    this.#drafts.set(path, draft);
    try {
      this.#storage!.setItem(this.#prefix + path, `${draft.baseMzxid ?? ''} ${draft.text}`);
    } catch {
      this.#unstored.add(path);
    }
  }

  delete(path: string): void {
    this.#drafts.delete(path);
    this.#unstored.delete(path);
    this.#storage?.removeItem(this.#prefix + path);
  }
}
