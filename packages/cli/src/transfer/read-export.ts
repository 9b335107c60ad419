import { findPathProblem } from '@zkl/client-sdk/inspect';
import { type Entry, isBelow, toAbsolute, type Tree } from './subtree-entry.ts';
import { invalidInput } from './errors.ts';
import { InputProblem, parseJson, type Position, type Token } from './json-tokens.ts';
import { SEQUENCE_MAX } from './sequence-counters.ts';
import { spooled } from './sorted-spool.ts';
import { FORMAT } from './write-export.ts';
import { jsonText } from '../output/format-value.ts';

export interface ReadExportOptions {
  /** What errors call the input: the name of a file, or `standard input`. */
  readonly name: string;
  /** Where the znodes will be created. It counts towards the length of their paths. */
  readonly root: string;
  readonly valueBytesMax: number;
  readonly onProgress?: (znodes: number) => void;
}

type PlacedEntry = Entry & Position;
type Scalar = string | number | boolean | null;

const HINT = 'Correct the file, or create it again with `zkl export`.';
const TTL_MS_MAX = 2 ** 40 - 1;
const isString = (value: unknown): value is string => typeof value === 'string';
const isBoolean = (value: unknown): boolean => typeof value === 'boolean';

function integerUpTo(max: number): readonly [string, (value: Scalar) => boolean] {
  return [
    `an integer from 1 to ${max}`,
    (value) => typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max,
  ];
}

/** The fields of a znode: what each must be, and the check for it. */
const FIELDS = new Map<string, readonly [string, (value: Scalar) => boolean]>([
  ['path', ['a string', isString]],
  ['value', ['a string or null: put numbers and JSON in quotes', (value) => value === null || isString(value)]],
  ['valueBase64', ['a string', isString]],
  ['container', ['true or false', isBoolean]],
  ['hasAcl', ['true or false', isBoolean]],
  ['ttlMs', integerUpTo(TTL_MS_MAX)],
  ['sequence', integerUpTo(SEQUENCE_MAX)],
]);

/**
 * Reads an export to its end. The znodes may be in any order, and parents may be omitted.
 *
 * @throws CommandError INVALID_INPUT. For a duplicate path, iterating the result throws it.
 */
export function readExport(input: AsyncIterable<Uint8Array>, options: ReadExportOptions): Promise<Tree> {
  return spooled<PlacedEntry, Entry>(
    async (spool) => {
      let count = 0;
      const document = new DocumentReader((fields, position) => {
        spool.add(toEntry(fields, position, options));
        options.onProgress?.(++count);
      });
      try {
        await parseJson(input, (token, position) => document.add(token, position));
      } catch (error) {
        throw error instanceof InputProblem ? invalidAt(options.name, error.position, error.message) : error;
      }
    },
    (entries) => withParents(entries, options.name),
  );
}

function invalidAt(name: string, { line, column }: Position, problem: string): Error {
  return invalidInput(`${name}, line ${line}, column ${column}`, problem, HINT);
}

/** Checks the structure of the document, and passes on the fields of each znode. */
class DocumentReader {
  readonly #onZnode: (fields: ReadonlyMap<string, Scalar>, position: Position) => void;
  readonly #topKeys = new Set<string>();
  readonly #fields = new Map<string, Scalar>();
  /** The number of objects and arrays that are open. The fields of a znode are at depth 3. */
  #depth = 0;
  #topKey = '';
  #key = '';
  #start: Position = { line: 1, column: 1 };

  constructor(onZnode: (fields: ReadonlyMap<string, Scalar>, position: Position) => void) {
    this.#onZnode = onZnode;
  }

  /** @throws InputProblem */
  add(token: Token, position: Position): void {
    let problem: string | undefined;
    if (token.name === 'endObject' || token.name === 'endArray') this.#depth -= 1;
    if (this.#depth === 0) problem = this.#atRoot(token);
    else if (this.#depth === 1) problem = this.#atTop(token);
    // Other top-level fields, such as those that `export --json` adds, are ignored.
    else if (this.#topKey === 'znodes')
      problem = this.#depth === 2 ? this.#inList(token, position) : this.#inZnode(token);
    if (problem !== undefined) throw new InputProblem(problem, position);
    if (token.name === 'startObject' || token.name === 'startArray') this.#depth += 1;
  }

  #atRoot({ name }: Token): string | undefined {
    if (name === 'startObject') return undefined;
    if (name === 'endObject' && this.#topKeys.has('format') && this.#topKeys.has('znodes')) return undefined;
    return `this is not an export, which is an object with "format": "${FORMAT}" and a list of "znodes"`;
  }

  #atTop(token: Token): string | undefined {
    if (token.name === 'keyValue') {
      this.#topKey = token.value;
      if (token.value !== 'format' && token.value !== 'znodes') return undefined;
      if (this.#topKeys.has(token.value)) return `"${token.value}" is given twice`;
      this.#topKeys.add(token.value);
    } else if (this.#topKey === 'format' && scalarOf(token) !== FORMAT) {
      return `unknown format: this release of zkl reads "${FORMAT}"`;
    } else if (this.#topKey === 'znodes' && token.name !== 'startArray' && token.name !== 'endArray') {
      return '"znodes" must be an array';
    }
    return undefined;
  }

  #inList({ name }: Token, position: Position): string | undefined {
    if (name === 'endObject') this.#onZnode(this.#fields, this.#start);
    else if (name !== 'startObject') return 'a znode must be an object, such as {"path": "a/b", "value": "text"}';
    this.#fields.clear();
    this.#start = position;
    return undefined;
  }

  #inZnode(token: Token): string | undefined {
    if (token.name === 'keyValue') {
      this.#key = token.value;
      if (this.#fields.has(token.value)) return `"${token.value}" is given twice`;
      if (FIELDS.has(token.value)) return undefined;
      return `unknown field ${excerpt(token.value)}: a znode can have ${[...FIELDS.keys()].join(', ')}`;
    }
    const [expected, isValid] = FIELDS.get(this.#key)!;
    const value = scalarOf(token);
    if (value === undefined || !isValid(value)) return `"${this.#key}" must be ${expected}`;
    this.#fields.set(this.#key, value);
    return undefined;
  }
}

function scalarOf(token: Token): Scalar | undefined {
  if (token.name === 'numberValue') return Number(token.value);
  return 'value' in token ? token.value : undefined;
}

function excerpt(text: string): string {
  return jsonText(text.length > 80 ? `${text.slice(0, 80)}...` : text);
}

/** @throws InputProblem */
function toEntry(fields: ReadonlyMap<string, Scalar>, position: Position, options: ReadExportOptions): PlacedEntry {
  const fail = (problem: string): never => {
    throw new InputProblem(problem, position);
  };
  const given = (fields.get('path') as string | undefined) ?? fail('the znode has no "path"');
  const path = given === '.' ? '' : `/${given}`;
  const pathProblem =
    given === '' || given.startsWith('/')
      ? 'must be relative to the root of the import, such as "a/b", or "." for the root itself'
      : findPathProblem(toAbsolute(options.root, path));
  if (pathProblem !== undefined) fail(`the path ${excerpt(given)} ${pathProblem}`);
  const data = toData(fields, fail);
  if (data !== null && data.length > options.valueBytesMax)
    fail(
      `the value of ${excerpt(given)} has ${data.length} bytes, and the cluster's limit is ${options.valueBytesMax}`,
    );
  const entry = { path, data, line: position.line, column: position.column };
  if (fields.size === 2) return entry;
  const container = fields.get('container') === true;
  const ttlMs = fields.get('ttlMs') as number | undefined;
  if (container && ttlMs !== undefined) fail('a container cannot have a TTL');
  const sequence = fields.get('sequence') as number | undefined;
  return { ...entry, container, ttlMs, sequence, hasAcl: fields.get('hasAcl') === true };
}

function toData(fields: ReadonlyMap<string, Scalar>, fail: (problem: string) => never): Uint8Array | null {
  const text = fields.get('value') as string | null | undefined;
  const base64 = fields.get('valueBase64') as string | undefined;
  if ((text === undefined) === (base64 === undefined)) fail('a znode needs exactly one of "value" and "valueBase64"');
  if (base64 !== undefined) {
    // Buffer.from skips invalid characters, so check that the bytes give the same text again.
    const bytes = Buffer.from(base64, 'base64');
    const bare = (each: string): string => each.replace(/\s/g, '').replace(/==?$/, '');
    return bare(bytes.toString('base64')) === bare(base64) ? bytes : fail('"valueBase64" is not valid base64');
  }
  if (!isString(text)) return null;
  return /\p{Cs}/u.test(text) ? fail('"value" has an unpaired surrogate, which UTF-8 cannot store') : Buffer.from(text);
}

/** Adds the parents that the file omits, and rejects a path that it lists twice. */
function* withParents(entries: Iterable<PlacedEntry>, name: string): Generator<Entry> {
  let previous: PlacedEntry | undefined;
  for (const entry of entries) {
    const { path } = entry;
    if (path === previous?.path)
      throw invalidAt(name, entry, `the path ${excerpt(path.slice(1) || '.')} is already on line ${previous.line}`);
    // In tree order, an ancestor has been yielded if it is the previous entry or above that.
    const isKnown = (ancestor: string): boolean =>
      previous !== undefined && (previous.path === ancestor || isBelow(previous.path, ancestor));
    const missing: Entry[] = [];
    for (let end = path.lastIndexOf('/'); end >= 0 && !isKnown(path.slice(0, end));) {
      missing.push({ path: path.slice(0, end), data: undefined });
      end = end === 0 ? -1 : path.lastIndexOf('/', end - 1);
    }
    if (missing.length > 0) yield* missing.reverse();
    yield entry;
    previous = entry;
  }
}
