import { isAlias, isMap, isNode, isScalar, isSeq, type LineCounter } from 'yaml';
import type { YamlSyntax } from './yaml-syntax.js';

/** A mistake in a file. */
export interface Mistake {
  readonly line: number;
  readonly problem: string;
}

/** A part of the file, and the line on which it begins. */
export interface Part {
  readonly node: unknown;
  readonly line: number;
}

/** A text of the file, and its line. */
export interface Word {
  readonly text: string;
  readonly line: number;
}

/**
 * Reads maps, lists and texts of a YAML file, and collects all mistakes with their lines. Every
 * scalar is text as it is written: a subject of 21 digits keeps them all.
 */
export class YamlReader {
  readonly mistakes: Mistake[] = [];
  readonly root: Part;
  readonly #lines: LineCounter;

  constructor({ documents: [document, second], lines }: YamlSyntax) {
    this.#lines = lines;
    if (second !== undefined)
      this.note(lines.linePos(second.range[0]), 'this is no valid YAML here: a second document begins');
    // Later errors mostly follow from the first.
    const first = document?.errors[0] ?? document?.warnings[0];
    if (first !== undefined) this.note(this.#lines.linePos(first.pos[0]), `this is no valid YAML: ${first.message}`);
    this.root = this.#part(first === undefined ? document?.contents : undefined, 1);
  }

  note({ line }: { readonly line: number }, problem: string): void {
    this.mistakes.push({ line, problem });
  }

  /** The entries of a map, each with the line of its key. With `keys`, others are mistakes. */
  map(part: Part | undefined, what: string, keys?: readonly string[]): Map<string, Part> {
    const entries = new Map<string, Part>();
    if (part === undefined || isBlank(part.node)) return entries;
    if (!isMap(part.node)) this.#wrongShape(part, `${what} must be a map of "key: value"`);
    for (const { key, value } of isMap(part.node) ? part.node.items : []) {
      const name = this.word(this.#part(key, part.line), `a key of ${what}`);
      if (name === undefined) continue;
      if (entries.has(name.text)) this.note(name, `${quoted(name.text)} stands twice in ${what}`);
      else if (keys?.includes(name.text) === false) {
        // "token:abc" without a blank is one key, and may hold a secret.
        this.note(
          name,
          `${what} has no key ${quoted(name.text.replace(/[:= ].*/s, ' ...'))}; allowed: ${keys.join(', ')}`,
        );
      } else entries.set(name.text, { node: value, line: name.line });
    }
    return entries;
  }

  list(part: Part | undefined, what: string): Part[] {
    if (part === undefined || isBlank(part.node)) return [];
    if (isSeq(part.node)) return part.node.items.map((item) => this.#part(item, part.line));
    this.#wrongShape(part, `${what} must be a list: begin each entry with "- "`);
    return [];
  }

  word(part: Part, what: string): Word | undefined {
    const { node, line } = part;
    if (isScalar(node) && typeof node.value === 'string' && node.value !== '') return { text: node.value, line };
    this.#wrongShape(part, isBlank(node) ? `${what} is missing` : `${what} must be one text`);
    return undefined;
  }

  /** One text, or a list of them. */
  words(part: Part, what: string): Word[] {
    return (isSeq(part.node) ? this.list(part, what) : [part]).flatMap((item) => this.word(item, what) ?? []);
  }

  #wrongShape(part: Part, problem: string): void {
    this.note(part, isAlias(part.node) ? 'aliases are not read: write the value out, or use a group' : problem);
  }

  #part(node: unknown, otherwise: number): Part {
    const start = isNode(node) ? node.range?.[0] : undefined;
    return { node, line: start === undefined ? otherwise : this.#lines.linePos(start).line };
  }
}

/** A text of the file as a message shows it. No-break spaces are spelled out. */
export function quoted(text: string): string {
  return JSON.stringify(text.length > 100 ? `${text.slice(0, 100)}...` : text).replaceAll('\u00a0', '\\u00a0');
}

function isBlank(node: unknown): boolean {
  return node === undefined || node === null || (isScalar(node) && (node.value === '' || node.value === null));
}
