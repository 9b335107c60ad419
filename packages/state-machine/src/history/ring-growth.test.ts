import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { bytesOf } from '../testing/block-feeder.ts';
import { makeRandom } from '../testing/random.ts';
import { ChangeHistory, type DataBytes } from './change-history.ts';
import { ChangeView } from './change-view.ts';

/** The path, caller, data and replaced data of a change. */
type Texts = readonly [string, string, string, string];

const rangeOf = (text: string): DataBytes => ({ bytes: bytesOf(text), start: 0, length: text.length });

function textsAt(history: ChangeHistory, position: number): Texts {
  const view = new ChangeView();
  history.read(position, view);
  return [view.path, view.caller, String.fromCharCode(...view.data!), String.fromCharCode(...view.previousData!)];
}

it('every range of a change stays intact when the ring grows in the middle of a block', () => {
  const random = makeRandom(firstSeed());
  const text = (length: number): string => String.fromCharCode(...Array.from({ length }, () => 65 + random(26)));
  for (let round = 0; round < 150; round++) {
    const history = new ChangeHistory({ changesMax: 1 + random(8), bytesMax: 1 << 16 });
    const expected: Texts[] = [];
    for (let block = 1; block < 20; block++) {
      const [path, caller, data] = [text(2), text(2), text(2)];
      const bytes = bytesOf(path + caller + data);
      history.begin(bytes);
      history.setCaller(bytes, 2, 2);
      for (let left = random(5); left > 0; left--) {
        // The replaced data is that of an earlier change, or is copied if that one was evicted.
        const earlier = history.end - 1 - random(10);
        const previousAt = history.locateData(earlier, 1, earlier);
        const previous = previousAt < 0 ? text(random(2 * block)) : expected[earlier]![2];
        const ranges = [{ bytes, start: 0, end: 2 }, { bytes, start: 4, length: 2 }, rangeOf(previous)] as const;
        history.append('set', 1, history.end, ...ranges, previousAt);
        expected.push([path, caller, data, previous]);
      }
      const kept = expected.slice(history.first);
      expect(kept.map((_, i) => textsAt(history, history.first + i)).join()).toBe(kept.join());
    }
  }
});

it("a block's writes stay intact in the ring after a rollback has emptied the history", () => {
  const history = new ChangeHistory({ changesMax: 1, bytesMax: 1 << 16 });
  const bytes = bytesOf('/a');
  const append = (previous: string): void =>
    history.append('set', 1, 1, { bytes, start: 0, end: 2 }, rangeOf(''), rangeOf(previous), -1);
  history.begin(bytes);
  for (let i = 0; i < 20; i++) {
    append('x'.repeat(i));
    expect(textsAt(history, history.first)[0]).toBe('/a');
    const checkpoint = history.mark();
    append('');
    history.rollback(checkpoint);
  }
});
