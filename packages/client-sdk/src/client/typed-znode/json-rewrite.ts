/**
 * Stores an edited value without damage to the rest of the JSON.
 *
 * The caller edits a schema's output, but only an input may be stored, and Standard Schema has no
 * inverse. So only the edited parts are written, and the result is read back through the schema.
 * If the stored JSON has an older layout, in which the edit has no place, it is migrated.
 */
import { JsonMerge, type Part, type Replaced } from './json-merge.ts';
import { jsonText, parseExactly, stringifyExactly } from './json-text.ts';
import { checkReadBack, type Proposal, type Rewriting } from './round-trip-check.ts';
import { SchemaProbe, type Read } from './schema-probe.ts';
import { differences, fieldOf, isEqual, isEqualAt, isRecord } from './value-shape.ts';

/** A value, and the data from which the caller derived it. */
export interface Edit {
  readonly value: unknown;
  /** Undefined if there is no znode. */
  readonly data: Uint8Array | null | undefined;
  /** The default of a live value. */
  readonly seen?: unknown;
  /** The form of the changed parts: `set` takes the schema's input, and `update` its output. */
  readonly changes: 'input' | 'output';
}

/** Returns the JSON to store. @throws TypeError if there is no faithful one. */
export async function rewriteJson(read: Read, hasSchema: boolean, edit: Edit): Promise<string> {
  const root: Part = { path: [], wanted: edit.value, ...(await baseOf(read, edit)) };
  if (!hasSchema && (root.stored === undefined || isEqual(root.stored, root.before)))
    return stringifyExactly(edit.value);
  const isInput = ({ stored, before, wanted }: Part, { written }: JsonMerge): boolean => {
    if (edit.changes === 'input') return !isEqual(before, wanted);
    // Beside another change, a field with its stored value is one that the caller converted back.
    return (
      stored !== undefined && isEqual(stored, wanted) && written.some((part) => !isEqual(part.stored, part.wanted))
    );
  };
  const { text, after } = await closestProposal({ read, root, isInput });
  return edit.changes === 'input' ? withGivenDefaults(read, text, edit.value, after) : text;
}

/** Of the proposals that pass the check, the first with the fewest differences from the value. */
async function closestProposal(rewriting: Rewriting): Promise<Proposal> {
  let closest: Proposal | undefined;
  let firstError: unknown;
  for await (const replaced of layouts(rewriting)) {
    try {
      const proposal = await propose(rewriting, replaced);
      if (proposal.differing.length >= (closest?.differing.length ?? Infinity)) continue;
      await checkReadBack(rewriting, proposal);
      closest = proposal;
      if (proposal.differing.length === 0) break;
    } catch (error) {
      firstError ??= error;
    }
  }
  if (closest === undefined) throw firstError;
  return closest;
}

/**
 * Yields the stored layout, and then ever larger migrations to the layout of the caller's value,
 * from the innermost edited objects outwards. A migration replaces only fields that the schema
 * reads completely, so the caller has seen all that it removes.
 */
async function* layouts(rewriting: Rewriting): AsyncGenerator<Replaced> {
  const { read, root } = rewriting;
  yield new Map();
  const probe = new SchemaProbe(read, root.stored, root.before);
  const { edited } = new JsonMerge(root, true, new Map());
  const replaceable = new Map<Part, string[]>();
  const select = (test: (part: Part, key: string) => boolean): Replaced =>
    new Map(Array.from(replaceable, ([part, keys]) => [part.stored, keys.filter((key) => test(part, key))]));
  const depths = [...new Set(edited.map(({ path }) => path.length))].sort((a, b) => b - a);
  for (const depth of depths) {
    for (const part of edited)
      if (part.path.length === depth) replaceable.set(part, await replaceableKeys(part, probe));
    yield select(isOnOneSide);
    // Other fields, such as a version, may change too. Those that the schema converts must stay.
    for (const isTried of [() => true, keepsType]) {
      const trial = await propose(rewriting, select(isTried)).catch(() => undefined);
      if (trial === undefined) continue;
      yield select((part, key) => isTried(part, key) && isEqualAt(trial.after, root.wanted, [...part.path, key]));
    }
  }
}

/** Whether a field is only stored or only in the output, as the two names of a renamed one are. */
function isOnOneSide({ stored, before }: Part, key: string): boolean {
  return fieldOf(stored, key) === undefined || fieldOf(before, key) === undefined;
}

/** An output of another type than the stored field is often no valid input. */
function keepsType(part: Part, key: string): boolean {
  return isOnOneSide(part, key) || typeof fieldOf(part.stored, key) === typeof fieldOf(part.before, key);
}

/** The fields in which a stored object differs from its output, unless they hold unread data. */
async function replaceableKeys({ stored, before }: Part, probe: SchemaProbe): Promise<string[]> {
  const keys: string[] = [];
  for (const key of Object.keys({ ...(stored as object), ...(before as object) })) {
    if (isEqualAt(stored, before, [key])) continue;
    if (fieldOf(stored, key) === undefined || (await probe.readsAll(stored as object, key))) keys.push(key);
  }
  return keys;
}

/** Merges the edit into the stored JSON, and reads the result. */
async function propose({ read, root }: Rewriting, replaced: Replaced): Promise<Proposal> {
  for (let pairsElements = true; ; pairsElements = false) {
    const merge = new JsonMerge(root, pairsElements, replaced);
    const text = stringifyExactly(merge.json);
    const after = await read(text);
    if (merge.paired.some(({ path }) => !isEqualAt(root.wanted, after, path))) continue;
    const differing = differences(root.wanted, after);
    const readUnedited = async (): Promise<unknown> =>
      read(stringifyExactly(new JsonMerge({ ...root, wanted: root.before }, true, replaced).json));
    const baseline = differing.length === 0 ? undefined : await readUnedited().catch(() => undefined);
    return { merge, text, after, differing, baseline };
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

/** Decodes the data again, because the caller may have edited its copy in place. */
async function baseOf(read: Read, { data, seen, changes }: Edit): Promise<Pick<Part, 'stored' | 'before'>> {
  if (data === undefined) return { before: seen, stored: undefined };
  let before: unknown;
  try {
    before = await read(jsonText(data));
  } catch (error) {
    if (changes === 'output') throw error;
    // A caller that names the mzxid of invalid data has read them without the schema.
    return { before: undefined, stored: undefined };
  }
  return { before, stored: parseExactly(jsonText(data)) };
}
