import { yamlReason } from '@zkl/console/internal';
import type { YamlSyntax } from '@zkl/console/syntax';
import { isAlias, isMap, isNode, isScalar, isSeq, type LineCounter } from 'yaml';

/** A validation error and its line in the file. */
export interface YamlProblem {
  readonly line: number;
  readonly problem: string;
}

/** A YAML node and the line on which it starts. */
export interface YamlNode {
  readonly node: unknown;
  readonly line: number;
}

/** A YAML scalar as a string, and its line. */
export interface YamlScalar {
  readonly text: string;
  readonly line: number;
}

/**
 * Reads maps, lists and scalars from a YAML document, and collects all errors with their line
 * numbers. Scalars stay strings, so that a 21-digit JWT subject does not lose precision.
 */
export class YamlReader {
  readonly problems: YamlProblem[] = [];
  readonly root: YamlNode;
  readonly #lines: LineCounter;

  constructor({ documents: [document, second], lines, excess }: YamlSyntax) {
    this.#lines = lines;
    if (excess !== undefined) this.note(excess, `the file has ${excess.reason}, which is the limit`);
    if (second !== undefined)
      this.note(lines.linePos(second.range[0]), 'the file must contain one YAML document, but a second starts here');
    // Report only the first syntax error, because later ones usually follow from it.
    const first = document?.errors[0] ?? document?.warnings[0];
    if (first !== undefined) this.note(this.#lines.linePos(first.pos[0]), `invalid YAML: ${yamlReason(first.message)}`);
    this.root = this.#part(first === undefined ? document?.contents : undefined, 1);
  }

  note({ line }: { readonly line: number }, problem: string): void {
    this.problems.push({ line, problem });
  }

  /**
   * Returns the entries of a map, each with the line of its key. If `keys` is given, any other key
   * is an error.
   */
  map(part: YamlNode | undefined, what: string, keys?: readonly string[]): Map<string, YamlNode> {
    const entries = new Map<string, YamlNode>();
    if (part === undefined || isBlank(part.node)) return entries;
    if (!isMap(part.node)) this.#wrongShape(part, `${what} must be a map of "key: value"`);
    for (const { key, value } of isMap(part.node) ? part.node.items : []) {
      const name = this.scalar(this.#part(key, part.line), `a key of ${what}`);
      if (name === undefined) continue;
      if (entries.has(name.text)) this.note(name, `${quoted(name.text)} appears twice in ${what}`);
      else if (keys?.includes(name.text) === false) {
        // Without a space, "token:abc" parses as one key. Omit the part after the colon, which may
        // be a secret.
        this.note(
          name,
          `${what} has no key ${quoted(name.text.replace(/[:= ].*/s, ' ...'))}; allowed: ${keys.join(', ')}`,
        );
      } else entries.set(name.text, { node: value, line: name.line });
    }
    return entries;
  }

  list(part: YamlNode | undefined, what: string): YamlNode[] {
    if (part === undefined || isBlank(part.node)) return [];
    if (isSeq(part.node)) return part.node.items.map((item) => this.#part(item, part.line));
    this.#wrongShape(part, `${what} must be a list: start each entry with "- "`);
    return [];
  }

  scalar(part: YamlNode, what: string): YamlScalar | undefined {
    const { node, line } = part;
    if (isScalar(node) && typeof node.value === 'string' && node.value !== '') return { text: node.value, line };
    this.#wrongShape(part, isBlank(node) ? `${what} is missing` : `${what} must be a single string`);
    return undefined;
  }

  /** Reads either one scalar or a list of scalars. */
  scalars(part: YamlNode, what: string): YamlScalar[] {
    return (isSeq(part.node) ? this.list(part, what) : [part]).flatMap((item) => this.scalar(item, what) ?? []);
  }

  #wrongShape(part: YamlNode, problem: string): void {
    this.note(
      part,
      isAlias(part.node) ? 'YAML aliases are not supported: write the value out, or use a group' : problem,
    );
  }

  #part(node: unknown, otherwise: number): YamlNode {
    const start = isNode(node) ? node.range?.[0] : undefined;
    return { node, line: start === undefined ? otherwise : this.#lines.linePos(start).line };
  }
}

/**
 * Quotes and truncates text from the file for an error message. No-break spaces are escaped to make
 * them visible.
 */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text).replaceAll('\u00a0', '\\u00a0');
}

function isBlank(node: unknown): boolean {
  return node === undefined || node === null || (isScalar(node) && (node.value === '' || node.value === null));
}
