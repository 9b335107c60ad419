import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { DraftStore } from './draft-store.ts';

function storageOf(charactersMax = Infinity) {
  const items = new Map<string, string>();
  return {
    get length() {
      return items.size;
    },
    key: (index: number) => [...items.keys()][index] ?? null,
    getItem: (key: string) => items.get(key) ?? null,
    removeItem: (key: string) => void items.delete(key),
    setItem(key: string, value: string) {
      if (value.length > charactersMax) throw new Error('QuotaExceededError');
      items.set(key, value);
    },
  };
}

describe('DraftStore', () => {
  it('gives a draft back after a reload', async () => {
    const draft = fc.record({
      text: fc.string({ unit: 'binary' }),
      baseMzxid: fc.option(fc.bigInt(0n, 2n ** 63n), { nil: undefined }),
    });
    await fc.assert(
      fc.property(draft, (one) => {
        const storage = storageOf();
        new DraftStore(storage, 'one ').set('/a b', one);
        expect(new DraftStore(storage, 'one ').get('/a b')).toEqual(one);
      }),
    );
  });

  it("ignores discarded drafts, another console's drafts, and damaged entries", () => {
    const storage = storageOf();
    const store = new DraftStore(storage, 'one ');
    store.set('/discarded', { text: 'x', baseMzxid: 1n });
    store.delete('/discarded');
    new DraftStore(storage, 'two ').set('/other', { text: 'x', baseMzxid: 1n });
    storage.setItem('one /damaged', '{}');
    expect(new DraftStore(storage, 'one ').paths).toEqual([]);
  });

  it.each([storageOf(10), undefined])('keeps a draft in memory if it cannot be stored, and reports that', (storage) => {
    const store = new DraftStore(storage, '');
    store.set('/a', { text: 'short', baseMzxid: 1n });
    store.set('/a', { text: 'much too long', baseMzxid: 1n });
    expect([store.get('/a')?.text, store.isStored('/a')]).toEqual(['much too long', false]);
    expect(new DraftStore(storage, '').paths).toEqual([]);
  });
});
