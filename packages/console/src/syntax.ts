/** The syntax check that the console and `zkl` apply to a value before they store it. */
import { type Document, isAlias, visit } from 'yaml';
import { noBreakSpaceHint, yamlReason } from './syntax-hints.ts';
import { parseYaml } from './bounded-yaml.ts';

export { parseYaml, yamlSteps, type YamlSyntax } from './bounded-yaml.ts';

/** The search for duplicate keys takes quadratic time, so larger texts skip it. */
const UNIQUE_KEYS_CHARS_MAX = 100_000;

/** White space, and then one token of JSON or nothing. Group 1 is the token. */
const JSON_TOKEN =
  /[ \t\r\n]*([{}[\],:]|true|false|null|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|"[ !#-[\]-\uffff]*(?:\\(?:["\\/bfnrt]|u[\da-fA-F]{4})[ !#-[\]-\uffff]*)*"|)/gy;

/** A syntax error. The reason may quote a few characters of the text. */
export interface SyntaxProblem {
  readonly reason: string;
  /** Counted from 1. */
  readonly line: number;
}

/** Returns the first syntax error of a text, if it has one. A byte-order mark is allowed. */
export function findSyntaxProblem(language: 'JSON' | 'YAML', text: string): SyntaxProblem | undefined {
  const bare = text.replace(/^\ufeff/, '');
  return language === 'JSON' ? findJsonProblem(bare) : findYamlProblem(bare);
}

function findJsonProblem(text: string): SyntaxProblem | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch (error) {
    // V8 appends either the position or an excerpt, which could be part of a secret.
    const { message } = error as SyntaxError;
    const reason = message.replace(/(?:^|, )(?:\.\.\.)?".* is not valid JSON$|(?: in JSON)? at position .*$/s, '');
    const offset = jsonErrorOffset(text);
    const line = text.slice(0, offset).split('\n').length;
    const [rest = ''] = text.slice(offset).split('\n', 1);
    return { reason: (reason || 'Unexpected token') + noBreakSpaceHint(rest, line), line };
  }
}

/** Finds where a text stops being JSON. `JSON.parse` reports that only for some kinds of error. */
function jsonErrorOffset(text: string): number {
  const closers: string[] = [];
  /** The kinds of token that may follow: punctuation, `"` for a string, `0` for other scalars. */
  let allowed = '{["0';
  let isKey = false;
  for (const { 0: match, 1: token = '', index } of text.matchAll(JSON_TOKEN)) {
    const kind = /^[{}[\],:"]/.exec(token)?.[0] ?? '0';
    if (token === '' || !allowed.includes(kind))
      return Math.min(index + match.length - token.length, text.replace(/(?<![ \t\r\n])[ \t\r\n]+$/, '').length);
    if (kind === '{' || kind === '[') closers.push(kind === '{' ? '}' : ']');
    else if (kind === '}' || kind === ']') closers.pop();
    const closer = closers.at(-1);
    const wasKey: boolean = isKey && kind === '"';
    isKey = closer === '}' && (kind === '{' || kind === ',');
    if (wasKey) allowed = ':';
    else if ('{[,:'.includes(kind)) allowed = (isKey ? '"' : '{["0') + ('{['.includes(kind) ? closer! : '');
    else allowed = closer === undefined ? '' : `,${closer}`;
  }
  return text.length;
}

function findYamlProblem(text: string): SyntaxProblem | undefined {
  const uniqueKeys = text.length <= UNIQUE_KEYS_CHARS_MAX;
  // Any value that a znode can hold may be stored, so only the nesting is limited.
  const { documents, lines, excess } = parseYaml(text, { uniqueKeys, tokensMax: Infinity });
  if (excess) return { ...excess, reason: `It has ${excess.reason}` };
  const [error] = documents.flatMap(({ errors }) => errors);
  if (error)
    return {
      reason: yamlReason(error.message) + noBreakSpaceHint(text),
      line: lines.linePos(error.pos[0]).line,
    };
  const offset = documents.map(unresolvedAliasOffset).find((each) => each !== undefined);
  if (offset === undefined) return undefined;
  return { reason: 'An alias has no anchor; quote a value that starts with *', line: lines.linePos(offset).line };
}

/**
 * Finds the first alias without an earlier anchor, which parses but cannot be loaded. Loading the
 * document would also find it, but gives no position, and can take exponential time.
 */
function unresolvedAliasOffset(document: Document): number | undefined {
  const anchors = new Set<string>();
  let offset: number | undefined;
  visit(document, {
    Node: (_, node) => {
      if (isAlias(node) && !anchors.has(node.source)) offset ??= node.range?.[0];
      else if (node.anchor !== undefined) anchors.add(node.anchor);
    },
  });
  return offset;
}
