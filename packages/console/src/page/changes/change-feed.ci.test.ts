import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ChangeFeed, ENTRIES_MAX, PARENTS_MAX, RATE_WINDOW_MS } from './change-feed.ts';
import { previewChange, previewValue } from '../value/value-preview.ts';

const change = (path: string, zxid = 1) => ({ type: 'set', path, zxid: BigInt(zxid), text: () => '' }) as const;
const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('ChangeFeed', () => {
  it.each([0, 3, ENTRIES_MAX, 2 * ENTRIES_MAX + 7])('lists the newest of %i changes, without holes', (total) => {
    const feed = new ChangeFeed(0);
    for (let zxid = 1; zxid <= total; zxid++) feed.add(change('/a', zxid), 0);
    const zxids = feed.snapshot(0).entries.map((entry) => entry.type !== 'gap' && Number(entry.zxid));
    expect(zxids).toEqual(Array.from({ length: Math.min(total, ENTRIES_MAX) }, (_, index) => total - index));
  });

  it('joins consecutive gaps', () => {
    const feed = new ChangeFeed(0);
    feed.addGap('first', 0);
    feed.addGap('second', 0);
    feed.add(change('/a'), 0);
    feed.addGap('third', 0);
    expect(feed.snapshot(0).entries).toMatchObject([{ reason: 'third' }, { path: '/a' }, { reason: 'second' }]);
  });

  it('averages the rates over its window', () => {
    const feed = new ChangeFeed(0);
    for (let nowMs = 250; nowMs <= 2 * RATE_WINDOW_MS; nowMs += 250) {
      for (const path of ['/quiet/a', '/busy/a', '/busy/b']) feed.add(change(path), 0);
      feed.snapshot(nowMs);
    }
    expect(feed.snapshot(2 * RATE_WINDOW_MS)).toMatchObject({
      perSecond: 12,
      busiest: [
        { path: '/busy', perSecond: 8 },
        { path: '/quiet', perSecond: 4 },
      ],
    });
    expect(feed.snapshot(3 * RATE_WINDOW_MS)).toMatchObject({ perSecond: 0, busiest: [] });
  });

  it('keeps its entries when the rates are reset', () => {
    const feed = new ChangeFeed(0);
    feed.add(change('/old/a'), 0);
    feed.resetRates(60_000);
    feed.add(change('/new/a'), 0);
    expect(feed.snapshot(62_000)).toMatchObject({
      entries: [{ path: '/new/a' }, { path: '/old/a' }],
      perSecond: 0.5,
      busiest: [{ path: '/new' }],
    });
  });

  it('counts a limited number of parents, but every change', () => {
    const feed = new ChangeFeed(0);
    for (let index = 0; index < PARENTS_MAX; index++) feed.add(change(`/${index}/a`), 0);
    for (let index = 0; index < 5; index++) feed.add(change('/late/a'), 0);
    const { perSecond, busiest } = feed.snapshot(1_000);
    expect([perSecond, busiest[0]!.perSecond]).toEqual([PARENTS_MAX + 5, 1]);
  });
});

describe('a preview', () => {
  it('is one short line without control characters, and never takes text for binary data', async () => {
    const text = fc.string({
      unit: fc.constantFrom('a', 'é', '😀', '\n', '\r', '\u202e', '\u001b'),
      maxLength: 300,
      size: 'max',
    });
    await fc.assert(
      fc.property(text, text, text, (common, before, after) => {
        for (const preview of Object.values(previewChange(encode(common + before), encode(common + after)))) {
          expect(preview).not.toMatch(/[\p{Cc}\u202e]|0x/u);
          expect(preview.length).toBeLessThan(800);
        }
      }),
    );
  });

  it('starts at the word that has the first difference', () => {
    const common = `${'x'.repeat(500)}{\n  "timeoutMs": `;
    expect(previewChange(encode(`${common}10}`), encode(`${common}25}`))).toEqual({
      common: `…${'x'.repeat(15)}{ "timeoutMs": `,
      before: '10}',
      after: '25}',
    });
  });

  it.each([
    ['port=5432', 'port=5433', 'port=', '5432', '5433'],
    ['a:\n b', 'a:\n\tb', 'a: ', '·b', '\\tb'],
    ['on', 'on\n', 'on', '', '\\n'],
    ['né', 'nè', '', 'né', 'nè'],
    ['KEY\\nM', 'KEY\nM', 'KEY', '0x5c6e4d', '0x0a4d'],
    ['', '""', '', '""', '0x2222'],
    ['same', 'same', '', 'same', 'same'],
  ])('tells %j from %j', (one, other, common, before, after) => {
    expect(previewChange(encode(one), encode(other))).toEqual({ common, before, after });
  });

  it('tells null, empty and binary data apart', () => {
    expect([null, encode(''), Uint8Array.of(0, 255)].map((data) => previewValue(data))).toEqual([
      'null',
      '""',
      '0x00ff',
    ]);
  });
});
