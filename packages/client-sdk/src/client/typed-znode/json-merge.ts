/**
 * Applies the difference between two outputs of a schema to the stored JSON, which is its input.
 * The result is a proposal: `round-trip-check.ts` checks that the schema reads it as intended.
 */
import { RawNumber } from './json-text.ts';
import { fieldOf, fingerprint, hasFields, isEqual, isRecord } from './value-shape.ts';

/** One part of a value, in its three forms. Each is undefined where the part is absent. */
export interface Part {
  readonly path: readonly string[];
  readonly stored: unknown;
  /** What the schema made of `stored`. */
  readonly before: unknown;
  /** What the caller made of `before`. */
  readonly wanted: unknown;
}

/** The error for a part that cannot be stored faithfully. */
export function unfaithful({ path }: Pick<Part, 'path'>, why: string): TypeError {
  return new TypeError(
    `${path.join('.') || 'it'} ${why}. Nothing was written: update it with jsonCodec() and no schema`,
  );
}

/** For objects of the stored JSON, the fields to take from the caller even if unchanged. */
export type Replaced = ReadonlyMap<unknown, readonly string[]>;

/** One merge, with the assumptions that it made. */
export class JsonMerge {
  readonly json: unknown;
  /** The parts that were taken from the caller's value. */
  readonly written: Part[] = [];
  /** The parts of arrays that were kept, assuming that the schema does not reorder elements. */
  readonly paired: Part[] = [];
  /** The stored objects that contain a change, inner ones first. */
  readonly edited: Part[] = [];
  readonly #pairsElements: boolean;
  readonly #replaced: Replaced;

  /**
   * @param pairsElements - If false, a changed array is written as a whole.
   * @throws TypeError if stored fields would be lost.
   */
  constructor(root: Part, pairsElements: boolean, replaced: Replaced) {
    this.#replaced = replaced;
    this.#pairsElements = pairsElements;
    this.json = this.#merge(root, root.stored !== undefined, false);
  }

  /** @param hasParent - The parent is stored. If it came from a default, all of it is written. */
  #merge(part: Part, hasParent: boolean, isInArray: boolean): unknown {
    const { path, stored, before, wanted } = part;
    if (hasParent && isEqual(before, wanted) && !this.#containsReplaced(stored)) {
      if (isInArray && stored !== undefined) this.paired.push(part);
      return stored;
    }
    if (hasFields(wanted)) {
      const isStored = isRecord(stored) && hasFields(before);
      const keys = Object.keys({ ...(isStored && { ...stored, ...before }), ...wanted });
      const replaced = new Set(this.#replaced.get(stored));
      const fields = keys.map((key) => {
        const isKept = !replaced.has(key);
        const field: Part = {
          path: [...path, key],
          stored: isKept ? fieldOf(stored, key) : undefined,
          before: fieldOf(before, key),
          wanted: fieldOf(wanted, key),
        };
        return [key, this.#merge(field, isStored && isKept, isInArray)];
      });
      if (isStored) this.edited.push(part);
      return Object.fromEntries(fields);
    }
    if (Array.isArray(stored) && Array.isArray(before) && Array.isArray(wanted) && !isEqual(stored, before)) {
      if (this.#pairsElements && stored.length === before.length)
        return pairElements(part, stored, before, wanted).map((from, to) => {
          const element: Part = {
            path: [...path, `${to}`],
            stored: stored[from],
            before: before[from],
            wanted: wanted[to],
          };
          return this.#merge(element, from >= 0, true);
        });
      if (hidesData(stored, before)) throw unfaithful(part, LOSES_DATA);
    }
    this.written.push(part);
    return wanted;
  }

  #containsReplaced(stored: unknown): boolean {
    if (this.#replaced.size === 0 || typeof stored !== 'object' || stored === null) return false;
    return this.#replaced.has(stored) || Object.values(stored).some((field) => this.#containsReplaced(field));
  }
}

const LOSES_DATA = 'would lose stored data that the schema does not show';

/**
 * For each wanted element, the index of the element that it came from, or -1 if it is new. An
 * unchanged element may have moved. An edited one is recognised only at its old index.
 */
function pairElements(part: Part, stored: unknown[], before: unknown[], wanted: unknown[]): number[] {
  const isSameLength = before.length === wanted.length;
  const origins = wanted.map((element, at) => (isSameLength && isEqual(element, before[at]) ? at : -1));
  const unpaired = new Set([...before.keys()].filter((at) => origins[at] !== at));
  const equals = new Map<string, number[]>();
  for (const at of unpaired) {
    const key = fingerprint(before[at]);
    if (equals.get(key)?.push(at) === undefined) equals.set(key, [at]);
  }
  const pair = (find: (to: number) => number | undefined): void => {
    for (const to of origins.keys()) if (origins[to] === -1) unpaired.delete((origins[to] = find(to) ?? -1));
  };
  pair((to) => equals.get(fingerprint(wanted[to]))?.shift());
  // A wrong pair does harm only if it moves or drops data that the caller could not see.
  const atRisk = [...unpaired].filter((at) => hidesData(stored[at], before[at]));
  const shared = (from: number, to: number): number =>
    Object.entries(before[from] ?? {}).filter(([key, field]) => isEqual(field, fieldOf(wanted[to], key))).length;
  pair((to) => {
    if (!unpaired.has(to)) return undefined;
    const [isAtRisk, isSame] = [atRisk.includes(to), hasSameId(before[to], wanted[to])];
    if (isSameLength && isSame === true) return to;
    // A new element must not inherit the hidden fields of the one that it replaces.
    if (isAtRisk && isSame === false) return undefined;
    const score = shared(to, to) - (isSameLength ? 0 : 1);
    if (isAtRisk && isSameLength && score === 0 && typeof before[to] === 'object') throw unfaithful(part, LOSES_DATA);
    const rivals = isAtRisk ? [...unpaired] : atRisk;
    return score >= 0 && rivals.every((from) => from === to || shared(from, to) <= score) ? to : undefined;
  });
  // A removed element must not be one that was edited and moved, or the twin of one that stays.
  const isDoubtful = (from: number): boolean =>
    origins.some((origin, to) =>
      origin < 0
        ? shared(from, to) > 0
        : isEqual(before[from], before[origin]) && !isEqual(stored[from], stored[origin]),
    );
  if (atRisk.some((from) => unpaired.has(from) && isDoubtful(from))) throw unfaithful(part, LOSES_DATA);
  return origins;
}

/** Compares the field that usually identifies an element. Undefined if it has none. */
function hasSameId(before: unknown, wanted: unknown): boolean | undefined {
  const id = ['id', 'key', 'name'].find((key) => fieldOf(before, key) !== undefined);
  return id === undefined ? undefined : isEqual(fieldOf(before, id), fieldOf(wanted, id));
}

/** Whether `stored` has fields, elements or digits that `before` lacks. */
function hidesData(stored: unknown, before: unknown): boolean {
  if (stored instanceof RawNumber) return before === undefined || stored.mayBeRounded;
  if (typeof stored !== 'object' || stored === null) return stored !== undefined && before === undefined;
  const shown = new Set(Array.isArray(before) ? before.map(fingerprint) : []);
  const isFiltered = Array.isArray(stored) && Array.isArray(before) && stored.length > before.length;
  return Object.entries(stored).some(
    ([key, field]) => (isFiltered || hidesData(field, fieldOf(before, key))) && !shown.has(fingerprint(field)),
  );
}
