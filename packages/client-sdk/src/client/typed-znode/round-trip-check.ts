/**
 * The check before every edit of JSON is written: it must read back as given. A field may differ
 * only because the schema normalizes what was given, or computes it from a field that was changed.
 */
import { unfaithful, type JsonMerge, type Part } from './json-merge.ts';
import { parseExactly, stringifyExactly } from './json-text.ts';
import { SchemaProbe, type Read } from './schema-probe.ts';
import { differences, fieldOf, isEqual, isEqualAt, isRecord, valueAt, type FieldPath } from './value-shape.ts';

/** JSON that could be stored, and how the schema reads it. */
export interface Proposal {
  readonly merge: JsonMerge;
  readonly text: string;
  readonly after: unknown;
  /** Where `after` is not the caller's value. */
  readonly differing: readonly FieldPath[];
  /** How the same kind of merge would be read if the caller had changed nothing. */
  readonly baseline: unknown;
}

/** What a proposal is checked against. */
export interface Rewriting {
  readonly read: Read;
  readonly root: Part;
  /** Whether the caller gave this part as the schema's input, which the schema may convert. */
  readonly isInput: (part: Part, merge: JsonMerge) => boolean;
}

/** @throws TypeError unless the proposal reads back as given. */
export async function checkReadBack({ read, root, isInput }: Rewriting, proposal: Proposal): Promise<void> {
  const { merge, text, after, differing, baseline } = proposal;
  if (differing.length === 0) return;
  const isComputed = (path: FieldPath): boolean =>
    isEqualAt(root.before, root.wanted, path) && isEqualAt(root.before, baseline, path);
  const json = parseExactly(text);
  const probe = new SchemaProbe(read, json, after);
  for (const path of differing)
    if (!isComputed(path) && (await isIgnored(root, path, { json, after, probe })))
      throw unfaithful({ path }, 'would not be read back, because the schema ignores what is written there');
  const altered = merge.written.filter(
    (part) => !isEqual(part.wanted, valueAt(after, part.path)) && (!isInput(part, merge) || altersDefault(part, after)),
  );
  const converted = altered.find(isScaled) ?? (await findConverted(read, text, altered, after));
  if (converted !== undefined)
    throw unfaithful(converted, 'would be read back as another value, because the schema transforms it');
}

/** A list that came from a default is written whole, but what is left of the default is output. */
function altersDefault({ path, stored, before, wanted }: Part, after: unknown): boolean {
  if (stored !== undefined || !Array.isArray(before) || !Array.isArray(wanted)) return false;
  return differences(wanted, valueAt(after, path)).some((field) => {
    const given = valueAt(wanted, field);
    return given !== undefined && before.some((element) => isEqual(valueAt(element, field.slice(1)), given));
  });
}

/** Whether the schema's output at `path` comes from something else than what the caller gave. */
async function isIgnored(
  root: Part,
  path: FieldPath,
  { json, after, probe }: { json: unknown; after: unknown; probe: SchemaProbe },
): Promise<boolean> {
  const key = path.at(-1);
  if (key === undefined) return false;
  const parentIn = (value: unknown): object => Object(valueAt(value, path.slice(0, -1))) as object;
  const parent = parentIn(json);
  const hasEffect = !isEqualAt(root.before, after, path);
  if (valueAt(root.wanted, path) === undefined) {
    // A removed field may return to its default, but must not live on under another stored name.
    const hidden = Object.keys(parent).filter((name) => fieldOf(parentIn(root.wanted), name) === undefined);
    if (hasEffect || !isRecord(parent) || hidden.length === 0) return false;
    return !isEqualAt((await probe.readWith(parent, hidden, undefined))?.output, after, path);
  }
  if (!Object.hasOwn(parent, key)) return true;
  // A field that the schema's output lacks is stored for the readers that know it.
  if (!Object.hasOwn(parentIn(after), key) && !hasEffect) return false;
  return !((await probe.reads(parent, key)) ?? (hasEffect || isEqualAt(root.stored, json, path)));
}

/**
 * Whether the schema has converted this number before. A limit can hide that from `findConverted`.
 */
function isScaled({ stored, before }: Part): boolean {
  return typeof stored === 'number' && typeof before === 'number' && stored !== before;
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
