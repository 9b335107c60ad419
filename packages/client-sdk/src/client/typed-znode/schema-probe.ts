import { RawNumber, stringifyExactly } from './json-text.ts';
import { fieldOf, isEqual, isRecord } from './value-shape.ts';

/** Parses JSON and returns the schema's output. It rejects if the JSON is invalid. */
export type Read = (text: string) => Promise<unknown>;

/** The most characters of JSON that one probe validates, over all its questions. */
const CHARACTERS_MAX = 8_000_000;
/** A schema that reads a field rejects this value there, or shows it in its output. */
const MARKER = [{ probe: null }];

/**
 * Finds out which fields of one JSON document a schema reads. Standard Schema does not describe its
 * fields, so the probe alters a field for a moment, and looks whether the output changes.
 */
export class SchemaProbe {
  readonly #read: Read;
  readonly #json: unknown;
  readonly #output: unknown;
  #characters = 0;

  constructor(read: Read, json: unknown, output: unknown) {
    this.#read = read;
    this.#json = json;
    this.#output = output;
  }

  /** Whether the schema reads a field of `parent`, a part of the JSON. Undefined over the limit. */
  async reads(parent: object, key: string): Promise<boolean | undefined> {
    if (this.#characters > CHARACTERS_MAX) return undefined;
    for (const replacement of [MARKER, undefined]) {
      const result = await this.readWith(parent, [key], replacement);
      if (result === undefined) return true;
      // An output that changes by itself, as with a random default, proves nothing.
      if (!isEqual(result.output, this.#output)) return (await this.#isUnchanged()) || undefined;
    }
    return false;
  }

  /** Whether everything in a field is known to reach the schema's output. */
  async readsAll(parent: object, key: string): Promise<boolean> {
    const field = fieldOf(parent, key);
    if (field instanceof RawNumber && field.mayBeRounded) return false;
    if ((await this.reads(parent, key)) !== true) return false;
    if (Array.isArray(parent) && (await this.#isFilteredOut(parent, Number(key)))) return false;
    if (!isRecord(field) && !Array.isArray(field)) return true;
    for (const inner of Object.keys(field)) if (!(await this.readsAll(field, inner))) return false;
    return true;
  }

  /** The output if some fields of `parent` had another value. Undefined if that is invalid. */
  async readWith(parent: object, keys: readonly string[], value: unknown): Promise<{ output: unknown } | undefined> {
    const originals = keys.map((key) => fieldOf(parent, key));
    for (const key of keys) Reflect.set(parent, key, value);
    const result = await this.#validate();
    for (const [at, key] of keys.entries()) Reflect.set(parent, key, originals[at]);
    return result;
  }

  async #isFilteredOut(elements: unknown[], at: number): Promise<boolean> {
    const removed = elements.splice(at, 1);
    const isUnchanged = await this.#isUnchanged();
    elements.splice(at, 0, ...removed);
    return isUnchanged;
  }

  async #isUnchanged(): Promise<boolean> {
    return isEqual(await this.#validate(), { output: this.#output });
  }

  #validate(): Promise<{ output: unknown } | undefined> {
    const text = stringifyExactly(this.#json);
    this.#characters += text.length;
    return this.#read(text).then(
      (output) => ({ output }),
      () => undefined,
    );
  }
}
