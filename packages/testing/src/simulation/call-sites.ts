/** Groups calls by method and first argument. Stacks cannot, as pools and builders lose them. */

/** What a call has in common with the others from the same place in the code. */
export interface CallDescription {
  /** The method, and the verb of SQL or HTTP. Unlike the other fields, it holds no id. */
  readonly method: string;
  /** A table, or the first segments of a path with their slashes. */
  readonly subject: readonly string[];
  /** Separate the functions, hosts, statements and keys of a site. They are never shown. */
  readonly details: readonly string[];
}

const TEXT_LENGTH_MAX = 2_000;
const SEGMENTS_MAX = 6;
/** How many tables or first segments a method can have, and how many segments can follow one. */
const [SUBJECTS_MAX, CHILDREN_MAX] = [64, 12];

const SQL_VERB =
  /^\s*(select|insert|update|delete|merge|with|create|alter|drop|truncate|begin|commit|rollback)(?![^\s;])/i;
const SQL_TABLE = /\b(?:from|into|update|table(?: if(?: not)? exists)?)\s+([\w."`]+)/i;
/** Strings and comments, including one that the limit on the length has cut off. */
const SQL_DATA = /'(?:\\.|[^'])*'?|(\$[a-z_]*\$)[^]*?(?:\1|$)|--.*|\/\*[^]*?(?:\*\/|$)/gi;
const HTTP_VERB = /^(GET|HEAD|POST|PUT|PATCH|DELETE)$/i;
const KEY_PREFIX = /^[a-z][a-z_-]{2,23}(?=$|[:/. ])/;
const PATH = /^(https?:\/\/[^/?#]*)?(\/[^?#]*)/;
/** Any other segment is taken for an id. Only the first may end with a number. */
const FIRST_SEGMENT = /^\/[a-z][a-z_-]{0,23}([A-Z][a-z]{2,12}){0,3}\d{0,2}$/;
const LATER_SEGMENT = /^\/([a-z][a-z_-]{2,23}([A-Z][a-z]{2,12}){0,3}|v\d)$/;

/** Reads no getter, because that would run code of the application. */
export const fieldOf = (value: unknown, key: string): unknown =>
  Object.getOwnPropertyDescriptor(Object(value), key)?.value;

function textOf(argument: unknown): string {
  if (argument instanceof URL) return argument.href;
  const text =
    typeof argument === 'string'
      ? argument
      : (fieldOf(argument, 'text') ?? fieldOf(argument, 'sql') ?? fieldOf(argument, 'url'));
  return typeof text === 'string' ? text.slice(0, TEXT_LENGTH_MAX) : '';
}

/** @param callee - The remote function. Its source separates methods that have the same name. */
export function describeCall(method: string, [first, second]: readonly unknown[], callee?: unknown): CallDescription {
  const text = textOf(first);
  const source = typeof callee === 'function' ? Function.prototype.toString.call(callee) : '';
  const statement = text.replace(SQL_DATA, ' ');
  const verb = SQL_VERB.exec(statement)?.[1];
  // A capitalised verb begins a sentence, such as the subject of a mail.
  if (verb !== undefined && !/^[A-Z][a-z]/.test(verb)) {
    const table = SQL_TABLE.exec(statement)?.[1]?.replace(/["`]/g, '');
    return {
      method: `${method} ${verb.toUpperCase()}`,
      subject: table === undefined ? [] : [table.replace(/[^_.]*\d[^_.]{2,}/g, '*')],
      details: [source, statement.replace(/\b\d+\b|\W/g, '')],
    };
  }
  const [, origin, path] = PATH.exec(text) ?? [];
  const segments = path?.match(/\/[^/]*/g) ?? [];
  const subject = segments
    .slice(0, SEGMENTS_MAX)
    .map((segment, depth) => ((depth === 0 ? FIRST_SEGMENT : LATER_SEGMENT).test(segment) ? segment : '/*'));
  const httpVerb = fieldOf(second, 'method') ?? fieldOf(first, 'method');
  return {
    method: typeof httpVerb === 'string' && HTTP_VERB.test(httpVerb) ? `${method} ${httpVerb.toUpperCase()}` : method,
    subject,
    details: [source, origin ?? KEY_PREFIX.exec(text)?.[0] ?? ''],
  };
}

/** Names call sites, and limits their number: an id can look like a word, as a user's name does. */
export class SiteNames {
  readonly #children = new Map<string, Set<string>>();

  /** @param known - Its sites keep their names. */
  constructor(known?: SiteNames) {
    if (known !== undefined) for (const [name, parts] of known.#children) this.#children.set(name, new Set(parts));
  }

  /** Such as `query UPDATE accounts` or `zkl delete /rooms/*`. */
  nameOf({ method, subject }: CallDescription): string {
    let name = `${method} `;
    for (const [depth, part] of subject.entries()) {
      const hasIdSibling = depth > 0 && this.#children.get(name)?.has('/*') === true;
      const countMax = hasIdSibling ? 0 : depth === 0 ? SUBJECTS_MAX : CHILDREN_MAX;
      name += this.#admits(name, part, countMax) ? part : part.replace(/[^/]+/, '*');
    }
    return name.trimEnd();
  }

  /** Like the name, but different for calls whose details differ. */
  keyOf(call: CallDescription): string {
    const prefix = `${this.nameOf(call)}\n`;
    const details = call.details.join(' ');
    return this.#admits(prefix, details, CHILDREN_MAX) ? prefix + details : prefix;
  }

  #admits(parent: string, child: string, countMax: number): boolean {
    const children = this.#children.getOrInsertComputed(parent, () => new Set());
    if (children.size < countMax) children.add(child);
    return children.has(child);
  }
}

/** Which call sites the faults of all runs have hit. It has no effect on any run. */
export class SiteCoverage {
  readonly #names = new SiteNames();
  readonly #byKey = new Map<string, { readonly name: string; readonly isHit: boolean }>();

  record(call: CallDescription, isHit: boolean): void {
    // The tables beyond the limit share a name, but a fault at one says nothing about the others.
    const key = `${this.#names.keyOf(call)} ${call.subject[0]}`;
    if (isHit || !this.#byKey.has(key)) this.#byKey.set(key, { name: this.#names.nameOf(call), isHit });
  }

  /** A site is listed until each of its statements or keys has been hit. */
  neverHit(): string[] {
    return [...new Set([...this.#byKey.values()].flatMap(({ name, isHit }) => (isHit ? [] : name)))].sort();
  }
}
