import { expect, it, vi } from 'vitest';
import { ProtectedValue } from './defensive-copy.ts';

const sample = () => ({
  list: [2, 1],
  map: new Map([['a', { n: 1 }]]),
  set: new Set([1]),
  date: new Date(0),
  bytes: Buffer.from('a'),
  none: null,
});
type Edit = (value: ReturnType<typeof sample>) => unknown;

it.each<Edit>([
  (value) => value.list.pop(),
  (value) => value.map.set('a', { n: 2 }),
  (value) => (value.map.get('a')!.n = 2),
  (value) => value.set.add(2),
  (value) => value.date.setTime(1),
  (value) => value.bytes.fill(0),
  (value) => Object.assign(value, { more: 1 }),
])('the edit %s is undone', (edit) => {
  const onEdit = vi.fn();
  const value = new ProtectedValue(sample(), onEdit);
  expect(value.read()).toBe(value.read());
  edit(value.read());
  expect(value.read()).toStrictEqual(sample());
  expect(onEdit).toHaveBeenCalledOnce();
});

it("a copy keeps cycles, and shares instances of the application's classes", () => {
  const shared = [new (class extends Set {})(), new (class extends Map {})(), new (class extends Date {})(), /a/];
  const original: unknown[] = [...shared];
  original.push(original);
  const copy = new ProtectedValue(original, vi.fn()).read();
  for (const [at, expected] of [...shared, copy].entries()) expect(copy[at]).toBe(expected);
});

it.each([
  [1_000, [0, 0, 0]],
  [1_001, [1, 0, 1]],
])('of a list with %i elements, readers see these edits: %j', (length, seen) => {
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  const value = new ProtectedValue(Array<number>(length).fill(0), vi.fn());
  const editAndRead = (atMs: number) => {
    value.read()[0] = 1;
    now.mockReturnValue(atMs);
    return value.read()[0];
  };
  expect([999, 1_000, 1_999].map(editAndRead)).toEqual(seen);
});
