/** The syntax check that the console and `zkl` apply to a value before they store it. */
import { LineCounter, parseAllDocuments } from 'yaml';

/** The search for duplicate keys takes quadratic time, so larger texts skip it. */
const UNIQUE_KEYS_CHARS_MAX = 100_000;

/** A syntax error. The reason may quote a few characters of the text. */
export interface SyntaxProblem {
  readonly reason: string;
  /** Counted from 1. Undefined if the parser does not say. */
  readonly line: number | undefined;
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
    const position = / at position (\d+)(?: \(line [^)]*\))?$/.exec(message)?.[1];
    const line = position === undefined ? undefined : text.slice(0, Number(position)).split('\n').length;
    return { reason: reason || 'Unexpected token', line };
  }
}

function findYamlProblem(text: string): SyntaxProblem | undefined {
  const lineCounter = new LineCounter();
  const uniqueKeys = text.length <= UNIQUE_KEYS_CHARS_MAX;
  const documents = parseAllDocuments(text, { lineCounter, uniqueKeys, prettyErrors: false, logLevel: 'silent' });
  const [error] = 'empty' in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  return error && { reason: error.message.replace(/: ["'].*$/s, ''), line: lineCounter.linePos(error.pos[0]).line };
}
