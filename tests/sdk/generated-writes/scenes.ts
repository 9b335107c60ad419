/** Generates a schema, the data that are stored for it, and one write. */
import * as fc from 'fast-check';
import { z } from 'zod';

export type Fields = Record<string, unknown>;

/** One way to evolve settings. All of them are read as `{ timeoutMs }` and the `common` fields. */
interface Layout {
  readonly schema: (common: z.ZodObject) => z.ZodType;
  readonly current: Fields;
  readonly older: Fields;
}

const timeout = { timeoutMs: z.number() };
const fromSeconds = ({ seconds, ...rest }: Fields): Fields => ({ ...rest, timeoutMs: Number(seconds) * 1_000 });
const inSeconds = (common: z.ZodObject) => common.extend({ seconds: z.number() }).transform(fromSeconds);
const renaming = { current: { timeoutMs: 5_000 }, older: { seconds: 5 } };

const LAYOUTS = {
  defaulted: { schema: (common) => common.extend({ timeoutMs: z.number().default(5_000) }), ...renaming, older: {} },
  newFirst: { schema: (common) => z.union([common.extend(timeout), inSeconds(common)]), ...renaming },
  oldFirst: { schema: (common) => z.union([inSeconds(common), common.extend(timeout)]), ...renaming },
  renamed: {
    schema: (common) =>
      z.preprocess((old: Fields) => ('seconds' in old ? fromSeconds(old) : old), common.extend(timeout)),
    ...renaming,
  },
  versioned: {
    schema: (common) =>
      z.union([
        common.extend({ version: z.literal(2), ...timeout }),
        common
          .extend({ version: z.literal(1), seconds: z.number() })
          .transform((old) => ({ ...fromSeconds(old), version: 2 })),
      ]),
    current: { version: 2, timeoutMs: 5_000 },
    older: { version: 1, seconds: 5 },
  },
  /** It never reads `timeoutMs`, so a change of that field cannot be stored. */
  oneWay: {
    schema: (common) => common.extend({ seconds: z.number().default(1) }).transform(fromSeconds),
    current: { seconds: 5 },
    older: {},
  },
} satisfies Record<string, Layout>;

/** Fields that no write changes. `unread` marks stored data that the schema does not show. */
const EXTRAS = {
  scaled: [z.number().transform((n) => n * 60), 2],
  date: [z.coerce.date(), '2020-01-01'],
  set: [z.array(z.string()).transform((names) => new Set(names)), ['a']],
  split: [z.string().transform((text) => text.split(',')), 'a,b'],
  absent: [z.number().default(3), undefined],
  caught: [z.enum(['known']).catch('known'), 'unread-enum'],
  nested: [z.object({ n: z.number() }), { n: 1, more: 'unread-nested' }],
  large: [z.array(z.number()), [...Array(1_100).keys()]],
} satisfies Record<string, [z.ZodType, unknown]>;

/** Where in the document the settings are. */
const PLACES = {
  root: { schema: (inner: z.ZodType) => inner, wrap: (inner: Fields) => inner, find: (all: Fields) => all },
  field: {
    schema: (inner: z.ZodType) => z.object({ inner }),
    wrap: (inner: Fields) => ({ inner }),
    find: (all: Fields) => all['inner'] as Fields,
  },
  element: {
    schema: (inner: z.ZodType) => z.object({ list: z.array(inner) }),
    wrap: (inner: Fields) => ({ list: [inner] }),
    find: (all: Fields) => (all['list'] as Fields[])[0]!,
  },
};

const CHANGES = {
  flag: (settings: Fields) => (settings['beta'] = true),
  timeout: (settings: Fields) => (settings['timeoutMs'] = 9_000),
  push: (settings: Fields) => (settings['hosts'] as string[]).push('c'),
  remove: (settings: Fields) => delete settings['note'],
};

const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[];

const scenes = fc.record({
  layout: fc.constantFrom(...keysOf(LAYOUTS)),
  extras: fc.subarray(keysOf(EXTRAS), { maxLength: 3 }),
  place: fc.constantFrom(...keysOf(PLACES)),
  data: fc.constantFrom('current', 'older', 'older', 'older', 'newer', 'malformed', 'missing', 'empty'),
  hasUnknownField: fc.boolean(),
  /** Another writer changes `limit` after the live value's last read. */
  isStale: fc.constantFrom(false, false, false, true),
  changes: fc.subarray(keysOf(CHANGES), { minLength: 1 }),
  call: fc.constantFrom('node.update', 'node.set', 'live.update'),
});

export type Scene = typeof scenes extends fc.Arbitrary<infer T> ? T : never;

/** The same scenes for the same seed and count, and a larger count only adds scenes. */
export const generateScenes = (seed: number, count: number): Promise<Scene[]> =>
  fc.sample<Scene>(scenes, { seed, numRuns: count, plugins: [fc.unbiased()] });

/** The schema, data and edits that a scene describes. */
export interface Setup {
  readonly schema: z.ZodType<Fields>;
  readonly fallback: Fields;
  /** The znode's data with this `limit`. Undefined if there is no znode. */
  readonly text: (limit: number) => string | undefined;
  readonly settingsOf: (value: Fields) => Fields;
  /** Edits a value in place, and returns it. */
  readonly change: (value: Fields) => Fields;
}

export function setUp(scene: Scene): Setup {
  const [layout, place] = [LAYOUTS[scene.layout], PLACES[scene.place]];
  const common = z.object({
    mode: z.enum(['old']),
    limit: z.number(),
    beta: z.boolean().default(false),
    hosts: z.array(z.string()),
    note: z.string().optional(),
    ...Object.fromEntries(scene.extras.map((name) => [name, EXTRAS[name][0]])),
  });
  const schema = place.schema(layout.schema(common)) as z.ZodType<Fields>;
  const extras = Object.fromEntries(scene.extras.map((name) => [name, EXTRAS[name][1]]));
  const base = { mode: 'old', hosts: ['b', 'a'], note: 'n', ...extras };
  return {
    schema,
    fallback: schema.parse(place.wrap({ ...base, ...layout.current, limit: 10 })),
    settingsOf: place.find,
    text(limit) {
      if (scene.data === 'missing') return undefined;
      if (scene.data === 'empty') return '';
      const settings = {
        ...base,
        ...(scene.data === 'older' ? layout.older : layout.current),
        ...(scene.data === 'newer' && { mode: 'unread-mode' }),
        ...(scene.hasUnknownField && { region: 'unread-region' }),
        limit,
      };
      return JSON.stringify(place.wrap(settings)) + (scene.data === 'malformed' ? ',' : '');
    },
    change(value) {
      for (const name of scene.changes) CHANGES[name](place.find(value));
      return value;
    },
  };
}

/** Refusing every write would keep the rule too, so these are the only accepted reasons. */
export function mayBeRefused({ data, call, layout, extras, changes }: Scene): boolean {
  if (data === 'newer' || data === 'malformed') return true;
  if (data === 'missing' || data === 'empty') {
    const isDefaultNoInput = layout === 'oneWay' || extras.some((name) => ['scaled', 'set', 'split'].includes(name));
    return call.startsWith('node.') || isDefaultNoInput;
  }
  return layout === 'oneWay' && changes.includes('timeout');
}
