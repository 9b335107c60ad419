import { collectionError, newMark, stringify } from './json-text.ts';
import { fingerprint, type FieldPath } from './value-shape.ts';

/**
 * The JSON of a value, in which each `Set` or `Map` is `{}`. That loses nothing if the schema
 * strips the collection, or derives it again from other fields.
 */
export interface JsonDraft {
  readonly text: string;
  /** The texts whose outputs `check` needs. There are none if the value has no collection. */
  readonly probes: readonly string[];
  /**
   * @param outputs - The schema's output for each probe; undefined for one that it rejects.
   * @throws TypeError if a collection would be lost.
   */
  readonly check: (outputs: readonly unknown[]) => void;
}

/** Encodes a value for a schema. @throws TypeError if it has no JSON, or contains a promise. */
export function draftJson(value: unknown): JsonDraft {
  const dropped: [FieldPath, object][] = [];
  const text = stringify(value, (path, collection) => {
    dropped.push([path, collection]);
    return collection;
  });
  if (dropped.length === 0) return { text, probes: [], check: () => undefined };
  // A field that the output lacks may only be renamed. The schema then keeps or rejects a mark.
  const mark = newMark();
  return {
    text,
    probes: [text, stringify(value, () => mark)],
    check([output, marked]) {
      let ignoresMarks: boolean | undefined;
      for (const [path, collection] of dropped) {
        const readBack = path.reduce((parent, key): unknown => Reflect.get(Object(parent) as object, key), output);
        const isHarmless =
          readBack === undefined
            ? (ignoresMarks ??= output !== undefined && marked !== undefined && !fingerprint(marked).includes(mark))
            : containsAll(readBack, collection);
        if (!isHarmless) throw collectionError(path, collection);
      }
    },
  };
}

/** The derived collection has more elements if the caller has added some to its source. */
function containsAll(derived: unknown, given: object): boolean {
  if (!isCollection(derived) || !isCollection(given)) return false;
  const elements = new Set(Array.from(derived, fingerprint));
  return Array.from(given, fingerprint).every((element) => elements.has(element));
}

/** False for an iterator, which a comparison would consume. */
function isCollection(value: unknown): value is Iterable<unknown> {
  return Symbol.iterator in Object(value) && 'size' in Object(value);
}
