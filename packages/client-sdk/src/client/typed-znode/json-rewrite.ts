/**
 * Stores an edited value without damage to the rest of the JSON.
 *
 * The caller edits a schema's output, but only an input may be stored, and Standard Schema has no
 * inverse. So only the edited parts are written, and the result is read back through the schema.
 */
import { hidesData, JsonMerge, unfaithful, type Part } from './json-merge.js';
import { jsonText, parseExactly, stringifyExactly } from './json-text.js';
import { fieldOf, isEqual, isRecord } from './value-shape.js';

/** A value, and the data from which the caller derived it. */
export interface Edit {
  readonly value: unknown;
  /** Undefined if there is no znode. */
  readonly data: Uint8Array | null | undefined;
  /** The value that the caller saw if there is no znode. */
  readonly default?: unknown;
  /** The form of the changed parts: `set` takes the schema's input, and `update` its output. */
  readonly changes: 'input' | 'output';
}

type Read = (text: string) => Promise<unknown>;

/** Returns the JSON to store. @throws TypeError if there is no faithful one. */
export async function rewriteJson(read: Read, hasSchema: boolean, edit: Edit): Promise<string> {
  const root: Part = { path: [], wanted: edit.value, ...(await baseOf(read, edit)) };
  if (!hasSchema && (root.stored === undefined || isEqual(root.stored, root.before)))
    return stringifyExactly(edit.value);
  for (let pairsElements = true; ; pairsElements = false) {
    const { json, written, paired } = new JsonMerge(root, pairsElements);
    const text = stringifyExactly(json);
    const after = await read(text);
    const differs = ({ path, wanted }: Part): boolean => !isEqual(wanted, valueAt(after, path));
    if (paired.some(differs)) continue;
    const hasEffect = written.some(({ stored, wanted }) => !isEqual(stored, wanted));
    const isOutput = ({ stored, before, wanted }: Part): boolean =>
      // Beside another change, a field with its stored value is one that the caller converted back.
      edit.changes === 'output'
        ? !(hasEffect && stored !== undefined && isEqual(stored, wanted))
        : isEqual(before, wanted);
    const altered = written.filter((part) => differs(part) && isOutput(part));
    const wrong =
      altered.find((part) => isScaled(part) || isIgnored(root, part, after)) ??
      (await findConverted(read, text, altered, after));
    if (wrong !== undefined)
      throw unfaithful(wrong, 'would be read back as another value, because the schema transforms it');
    return edit.changes === 'input' ? withGivenDefaults(read, text, edit.value, after) : text;
  }
}

/** The most fields that `withGivenDefaults` tries one by one, each with a validation. */
const TRIES_MAX = 100;

/**
 * Adds the fields that were left out because they equal the schema's default: readers with another
 * schema must see what `set` was given. A field stays out if it would be read back differently.
 */
async function withGivenDefaults(read: Read, text: string, value: unknown, after: unknown): Promise<string> {
  const json = parseExactly(text);
  const missing: { parent: object; key: string; field: unknown }[] = [];
  const collect = (parent: unknown, given: unknown): void => {
    if (!(isRecord(parent) && isRecord(given)) && !(Array.isArray(parent) && Array.isArray(given))) return;
    for (const [key, field] of Object.entries(given as object))
      if (Object.hasOwn(parent as object, key)) collect(fieldOf(parent, key), field);
      else if (isRecord(parent)) missing.push({ parent, key, field });
  };
  const add = async (fields: typeof missing): Promise<boolean> => {
    for (const { parent, key, field } of fields)
      Object.defineProperty(parent, key, { value: field, enumerable: true, configurable: true });
    const check = async (): Promise<boolean> => isEqual(await read(stringifyExactly(json)), after);
    const isFaithful = await check().catch(() => false);
    if (!isFaithful) for (const { parent, key } of fields) Reflect.deleteProperty(parent, key);
    return isFaithful;
  };
  collect(json, value);
  if (missing.length > 0 && !(await add(missing))) for (const one of missing.slice(0, TRIES_MAX)) await add([one]);
  return stringifyExactly(json);
}

/**
 * Whether the schema has converted this number before. A limit can hide that from `findConverted`.
 */
function isScaled({ stored, before }: Part): boolean {
  return typeof stored === 'number' && typeof before === 'number' && stored !== before;
}

/** Decodes the data again, because the caller may have edited its copy in place. */
async function baseOf(read: Read, edit: Edit): Promise<Pick<Part, 'stored' | 'before'>> {
  try {
    if (edit.data !== undefined) {
      const text = jsonText(edit.data, true);
      return { before: await read(text), stored: parseExactly(text) };
    }
  } catch (error) {
    // `set` must be able to replace invalid data.
    if (edit.changes === 'output') throw error;
  }
  return { before: edit.default, stored: undefined };
}

/** Whether the change of a part had no effect, because the schema computes it from other fields. */
function isIgnored(root: Part, { path, stored, before, wanted }: Part, after: unknown): boolean {
  if (stored !== undefined || before === undefined || !isEqual(before, valueAt(after, path))) return false;
  // A removed field that no hidden field can have brought back has merely returned to its default.
  const parent = (of: unknown): object => valueAt(of, path.slice(0, -1)) as object;
  return wanted !== undefined || hidesData(parent(root.stored), { ...parent(root.wanted), ...parent(root.before) });
}

/**
 * Finds a part that the schema converts, as from seconds to milliseconds. That is harmful, unlike
 * normalizing (trimming, sorting, defaults), and shows in a result that changes again if it is
 * stored. A part that is read as another type was evidently given as input.
 */
async function findConverted(read: Read, text: string, altered: Part[], after: unknown): Promise<Part | undefined> {
  const parts = altered.filter(({ path, wanted }) => typeof wanted === typeof valueAt(after, path));
  if (parts.length === 0) return undefined;
  try {
    const holder: { json: unknown } = { json: JSON.parse(text) };
    for (const { path } of parts) {
      const parent = valueAt(holder, ['json', ...path].slice(0, -1));
      Object.defineProperty(parent, path.at(-1) ?? 'json', { value: valueAt(after, path), enumerable: true });
    }
    const again = await read(stringifyExactly(holder.json));
    return parts.find(({ path }) => !isEqual(valueAt(again, path), valueAt(after, path)));
  } catch {
    return parts[0];
  }
}

function valueAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce(fieldOf, value);
}
