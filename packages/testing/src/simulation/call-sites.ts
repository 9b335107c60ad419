/** Groups calls by method and first argument. Stacks cannot, as pools and builders lose them. */

/** What a call has in common with the others from the same place in the code. */
export interface CallDescription {
  /** The method, and the verb if it sends SQL. Unlike the other fields, it holds no id. */
  readonly method: string;
  /** A table, or the first segments of a path with their slashes. */
  readonly subject: readonly string[];
  /** Separates the statements or keys of one site. It may hold data, so it is never shown. */
  readonly variant: string;
}

const TEXT_LENGTH_MAX = 2_000;
const SEGMENTS_MAX = 3;
/** How many tables or first segments a method can have, and how many segments can follow one. */
const [SUBJECTS_MAX, CHILDREN_MAX] = [64, 12];

const SQL_VERB =
  /^\s*(select|insert|update|delete|merge|with|create|alter|drop|truncate|begin|commit|rollback)(?![^\s;])/i;
const SQL_TABLE = /\b(?:from|into|update|table(?: if(?: not)? exists)?)\s+([\w."`]+)/i;
/** Strings and comments, including one that the limit on the length has cut off. */
const SQL_DATA = /'(?:\\.|[^'])*'?|(\$[a-z_]*\$)[^]*?(?:\1|$)|--.*|\/\*[^]*?(?:\*\/|$)/gi;
const PATH = /^(?:https?:\/\/[^/?#]*)?(\/[^?#]*)/;
/** Any other segment is taken for an id. Only the first may end with a number. */
const FIRST_SEGMENT = /^\/[a-z][a-z_-]{0,23}\d{0,2}$/;
const LATER_SEGMENT = /^\/([a-z][a-z_-]{2,23}|v\d)$/;

/** Reads no getter, because that would run code of the application. */
function textOf(argument: unknown): string {
  if (argument instanceof URL) return argument.pathname;
  const fieldOf = (key: string): unknown => Object.getOwnPropertyDescriptor(Object(argument), key)?.value;
  const text = typeof argument === 'string' ? argument : (fieldOf('text') ?? fieldOf('sql') ?? fieldOf('url'));
  return typeof text === 'string' ? text.slice(0, TEXT_LENGTH_MAX) : '';
}

export function describeCall(method: string, firstArgument: unknown): CallDescription {
  const text = textOf(firstArgument);
  const statement = text.replace(SQL_DATA, ' ');
  const verb = SQL_VERB.exec(statement)?.[1];
  // A capitalised verb begins a sentence, such as the subject of a mail.
  if (verb !== undefined && !/^[A-Z][a-z]/.test(verb)) {
    const table = SQL_TABLE.exec(statement)?.[1]?.replace(/["`]/g, '');
    return {
      method: `${method} ${verb.toUpperCase()}`,
      subject: table === undefined ? [] : [table.replace(/[^_.]*\d[^_.]{2,}/g, '*')],
      variant: statement.replace(/\w*\d\w*|\W/g, ''),
    };
  }
  const segments = PATH.exec(text)?.[1]?.match(/\/[^/]*/g) ?? [];
  const subject = segments
    .slice(0, SEGMENTS_MAX)
    .map((segment, depth) => ((depth === 0 ? FIRST_SEGMENT : LATER_SEGMENT).test(segment) ? segment : '/*'));
  return { method, subject, variant: /^[a-z][a-z_-]{2,23}(?=$|[:/. ])/.exec(text)?.[0] ?? '' };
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

  /** Like the name, but different for each variant. */
  keyOf(call: CallDescription): string {
    const prefix = `${this.nameOf(call)}\n`;
    return this.#admits(prefix, call.variant, CHILDREN_MAX) ? prefix + call.variant : prefix;
  }

  #admits(parent: string, child: string, countMax: number): boolean {
    const children = this.#children.get(parent) ?? new Set();
    this.#children.set(parent, children);
    if (children.size < countMax) children.add(child);
    return children.has(child);
  }
}

/** Which call sites the faults of all runs have hit. It has no effect on any run. */
export class SiteCoverage {
  readonly #names = new SiteNames();
  readonly #isHit = new Map<string, boolean>();

  record(call: CallDescription, isHit: boolean): void {
    const name = this.#names.nameOf(call);
    this.#isHit.set(name, isHit || this.#isHit.get(name) === true);
  }

  neverHit(): string[] {
    return [...this.#isHit].flatMap(([name, isHit]) => (isHit ? [] : name)).sort();
  }
}
