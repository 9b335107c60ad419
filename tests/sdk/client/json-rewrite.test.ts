import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import {
  encodeEdit,
  jsonCodec,
  type StandardSchema,
} from '../../../packages/client-sdk/src/client/typed-znode/codec.ts';

/** The text that `update` stores. */
async function update<T>(schema: StandardSchema<T> | undefined, stored: string, fn: (value: T) => unknown) {
  const [codec, data] = [jsonCodec(schema), new TextEncoder().encode(stored)];
  return (await encodeEdit('/a', codec, {
    data,
    value: fn(await codec.decode(data)) as T,
    changes: 'output',
  })) as string;
}

/** The same, for an update that replaces the value of the one field `f`. */
async function updateField(f: z.ZodType, stored: unknown, wanted: unknown): Promise<unknown> {
  const text = await update(z.object({ f }), JSON.stringify({ f: stored }), () => ({ f: wanted }));
  return (JSON.parse(text) as { f: unknown }).f;
}

const seconds = z.number().transform((value) => value * 1_000);
const sorted = z.array(z.string()).transform((names) => names.toSorted());
const unique = z.array(z.string()).transform((names) => new Set(names));
const renamed = z.object({ s: z.number().optional() }).transform(({ s }) => ({ ms: s && s * 1_000 }));
const uncommented = z.object({ hosts: z.array(z.string()).transform((all) => all.filter((host) => host[0] !== '#')) });
const flattened = z.union([z.object({ db: uncommented }).transform(({ db }) => db), uncommented]);
const hosts = z.array(z.object({ id: z.number(), on: z.boolean() }));

describe('an update of JSON', () => {
  it.each<[string, z.ZodType, string]>([
    ['a converted number', seconds, '5'],
    ['a set', unique, '["a","a"]'],
    ['a date', z.coerce.date(), '"2020-01-01"'],
    ['a URL', z.string().transform((url) => new URL(url)), '"http://a"'],
    ['a BigInt', z.coerce.bigint(), '"1"'],
    ['a value that only a newer schema accepts', z.enum(['a']).catch('a'), '"b"'],
    ['unknown fields', z.object({}), '{"__proto__":{"a":1},"constructor":"\\"1.0"}'],
    ['the digits of numbers', z.unknown(), '[12345678901234567891,1.0,1e999,-0]'],
  ])('keeps %s that it does not touch', async (_, f, stored) => {
    const schema = z.object({ f, n: z.number(), absent: seconds.prefault(1) });
    const text = await update(schema, `{"f":${stored},"n":1,"new":2}`, (value) => Object.assign(value, { n: 3 }));
    expect(text).toBe(`{"f":${stored},"n":3,"new":2}`);
  });

  it.each<[string, z.ZodType, unknown, unknown, unknown]>([
    ['a date', z.coerce.date(), 0, new Date(5), new Date(5).toJSON()],
    ['text that is trimmed', z.string().trim(), 'a', ' b ', ' b '],
    [
      'a new element without the unknown fields of the old',
      hosts,
      [{ id: 1, on: true, x: 1 }],
      [{ id: 2, on: false }],
      [{ id: 2, on: false }],
    ],
    ['a removal', z.number().optional(), 1, undefined, undefined],
    ['a return to the default', z.number().default(1), 2, undefined, undefined],
    [
      'an edited default',
      z.object({ a: z.int(), b: z.int() }).default({ a: 1, b: 1 }),
      undefined,
      { a: 2, b: 1 },
      { a: 2, b: 1 },
    ],
    ['a removal from a sorted list', sorted, ['b', 'a'], ['a'], ['a']],
    ['an addition to a sorted list', sorted, ['b'], ['b', 'a'], ['b', 'a']],
    ['the removal of a renamed field', renamed, { s: 1 }, {}, {}],
    ['a migration, with unknown fields', flattened, { db: { hosts: ['a'] }, x: 1 }, { hosts: [] }, { hosts: [], x: 1 }],
    ['input of another type', z.stringbool(), 'yes', 'no', 'no'],
    ['input of another shape', renamed, { s: 1 }, { s: 2 }, { s: 2 }],
    [
      'a field that was converted back',
      z.object({ t: seconds, n: z.int() }),
      { t: 5, n: 1 },
      { t: 5, n: 2 },
      { t: 5, n: 2 },
    ],
    [
      'the source of a computed field',
      z.object({ a: z.int() }).transform(({ a }) => ({ a, b: a })),
      { a: 1 },
      { a: 2, b: 1 },
      { a: 2 },
    ],
  ])('stores %s', async (_, f, stored, wanted, expected) => {
    expect(await updateField(f, stored, wanted)).toEqual(expected);
  });

  it.each<[string, z.ZodType, unknown, unknown]>([
    ['a converted number', seconds, 5, 7_000],
    ['a converted number that equals its input', seconds, 5, 5],
    ['a new converted number', z.array(seconds), [5], [5_000, 7_000]],
    ['a set', unique, ['a'], new Set(['b'])],
    ['a renamed field', renamed, { s: 1 }, { ms: 2_000 }],
    ['a value that the schema replaces by its fallback', z.enum(['a', 'b']).catch('a'), 'b', 'c'],
    ['a migration that would drop an unknown field', flattened, { db: { hosts: ['a'], x: 1 } }, { hosts: ['b'] }],
    ['a migration that would drop a filtered element', flattened, { db: { hosts: ['a', '#c'] } }, { hosts: ['b'] }],
    [
      'a migration that would reset an untouched field to its default',
      z.union([
        z.object({ s: seconds, name: z.string() }).transform(({ s, name }) => ({ timeout: s, label: name })),
        z.object({ timeout: seconds.prefault(30), label: z.string() }),
      ]),
      { s: 5, name: 'a' },
      { timeout: 5_000, label: 'b' },
    ],
    ['a converted number with a limit', seconds.transform((ms) => Math.min(ms, 30_000)), 5, 6_000],
    ['an element that may be renamed or new', hosts, [{ id: 1, on: true, x: 1 }], [{ id: 2, on: true }]],
    [
      'an element without an id that may be edited or new',
      z.array(z.object({ n: z.int() })),
      [{ n: 1, x: 1 }],
      [{ n: 2 }],
    ],
    ['a converted number whose output is no valid input', z.number().max(100).pipe(seconds).optional(), undefined, 7],
    [
      'the removal of a field that lives on beside unread data',
      z.object({ db: z.object({ port: z.int() }).optional() }).transform(({ db }) => ({ port: db?.port })),
      { db: { port: 1, x: 1 } },
      {},
    ],
    [
      'an ignored field beside a random default',
      z.object({ id: z.number().default(Math.random) }).transform(({ id }) => ({ id, n: 1 })),
      {},
      { n: 2 },
    ],
    ['NaN', z.unknown(), 1, NaN],
    ['a filtered list', z.array(z.int()).transform((all) => all.filter((n) => n > 0)), [1, -1, 2], [1, 2, 3]],
    [
      'a filtered list whose first element is hidden',
      z.array(z.int()).transform((all) => all.filter((n) => n > 0)),
      [-1, 2],
      [2, 3],
    ],
    [
      'an element with unknown fields that is edited and moved',
      hosts,
      [
        { id: 1, on: true, x: 1 },
        { id: 2, on: false, x: 2 },
      ],
      [{ id: 2, on: true }],
    ],
    [
      'an element without unknown fields that is edited and moved over one with them',
      hosts,
      [
        { id: 1, on: true, x: 1 },
        { id: 2, on: false },
      ],
      [{ id: 2, on: true }],
    ],
  ])('refuses %s, and names the field', async (_, f, stored, wanted) => {
    await expect(updateField(f, stored, wanted)).rejects.toThrow(/^INVALID_VALUE: .*: f\b/);
  });

  it('keeps unknown fields with their array elements', async () => {
    type Edit = (list: { id: number; on: boolean }[], id: number) => typeof list;
    const edits = fc.constantFrom<Edit>(
      (list) => list.reverse(),
      (list) => list.map((host) => ({ ...host, on: !host.on })),
      (list, id) => list.filter((host) => host.id !== id),
      (list, id) => list.toSpliced(id, 0, { id: 99, on: true }),
      (list, id) => [...list.map((host) => (host.id === id ? { ...host, on: true } : host)), { id: 99, on: true }],
    );
    const property = fc.property(fc.array(fc.boolean()), edits, fc.nat(5), async (states, edit, at) => {
      const stored = states.map((on, id) => ({ id, on, zone: `z${id}` }));
      expect(JSON.parse(await update(hosts, JSON.stringify(stored), (list) => edit(list, at)))).toEqual(
        edit(stored, at),
      );
    });
    await fc.assert(property);
  });

  it('stores any value if there is no schema', async () => {
    const texts = fc.json({ depthSize: 'large' });
    const property = fc.property(texts, texts, async (stored, wanted) => {
      expect(await update(undefined, stored, () => JSON.parse(wanted))).toBe(wanted);
    });
    await fc.assert(property, { examples: [['{"a":1,"b":2}', '{"b":2,"a":1}']] });
  });
});

it("a set refuses to convert what is left of a default's list", async () => {
  const codec = jsonCodec(z.array(z.object({ delay: seconds })));
  const seen = [{ delay: 1_000 }];
  const set = (value: typeof seen) => encodeEdit('/a', codec, { data: undefined, seen, value, changes: 'input' });
  await expect(set([{ delay: 2 }, ...seen])).rejects.toMatchObject({ code: 'INVALID_VALUE' });
  expect(await set([{ delay: 2 }, { delay: 3 }])).toBe('[{"delay":2},{"delay":3}]');
});

it('JSON is read with any byte-order mark', async () => {
  const text = '\ufeff{"a":"é"}\r\n';
  for (const data of [Buffer.from(text), Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
    expect(await jsonCodec().decode(data)).toEqual({ a: 'é' });
});

it('a schema error names the field, in both forms of a path', () => {
  const validate = () => ({ issues: [{ message: 'wrong', path: ['hosts', { key: 0 }, 'id'] }] });
  expect(() => jsonCodec({ '~standard': { version: 1, vendor: 'test', validate } }).encode(1)).toThrow(
    'hosts.0.id: wrong',
  );
});
