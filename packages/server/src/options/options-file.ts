import { readFileSync } from 'node:fs';
import { isScalar, parseDocument, type Document } from 'yaml';
import { decodeText } from '../base/decode-text.js';
import { describeOptions, type OptionDescription } from './describe-options.js';
import { OptionError } from './option-error.js';
import { fromText } from './option-text.js';

/** A larger file is not a configuration file: the path is probably wrong. */
const FILE_BYTES_MAX = 1024 * 1024;

const GROUPS: ReadonlySet<string> = new Set(describeOptions().flatMap(({ key }) => key.split('.').slice(0, -1)));

/**
 * Reads the options in a YAML or JSON file as key-value pairs, with dotted keys such as
 * `limits.valueBytesMax`. JSON also goes through the YAML parser, which rejects duplicate keys
 * where `JSON.parse` would silently keep the last. Throws an OptionError.
 */
export function readOptionsFile(file: string): [string, unknown][] {
  const document = parseFile(file, readText(file));
  const content = valueOf(file, document) ?? {};
  if (!isRecord(content)) throw fileError(file, 'does not contain a map of options');
  const options = new Map(describeOptions().map((option) => [option.key, option]));
  const entry = (path: readonly string[], value: unknown): [string, unknown] => {
    const key = path.join('.');
    const option = options.get(key);
    return [key, option === undefined ? value : asWritten(option, value, document, path)];
  };
  return Object.entries(content).flatMap(([key, value]): [string, unknown][] => {
    if (!GROUPS.has(key)) return [entry([key], value)];
    // YAML parses a group as null if all of its lines are commented out.
    if (value === null) return [];
    if (!isRecord(value)) return [[key, value]];
    return Object.entries(value).map(([name, inner]) => entry([key, name], inner));
  });
}

/**
 * Converts a YAML scalar to the option's type, whether or not it is quoted: templates quote
 * numbers, and people leave all-digit names unquoted. A string option uses the source text, because
 * parsing it as a number may drop digits.
 */
function asWritten(option: OptionDescription, value: unknown, document: Document, path: readonly string[]): unknown {
  if (typeof value === 'string') return fromText(option, value);
  if (value === null || typeof value === 'object') return value;
  const node = document.getIn(path, true);
  const isText = option.kind === 'text' || option.kind === 'choice';
  return isText && isScalar(node) && node.source !== undefined ? node.source : value;
}

function readText(file: string): string {
  try {
    const content = readFileSync(file);
    if (content.byteLength > FILE_BYTES_MAX) throw new Error(`the file is larger than ${FILE_BYTES_MAX} bytes`);
    return decodeText(content);
  } catch (error) {
    throw fileError(file, `cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function parseFile(file: string, content: string): Document {
  const document = parseDocument(content, { uniqueKeys: true, prettyErrors: true });
  const [error] = document.errors;
  if (error === undefined) return document;
  // Keep only the first line of the parser's message. The rest is a source excerpt.
  const [problem = ''] = error.message.split('\n');
  throw fileError(file, `is neither YAML nor JSON: ${problem.replace(/:$/, '')}${hiddenSpace(content)}`);
}

/**
 * Returns a hint if the file contains a no-break space. Text pasted from a web page or an email
 * often does, and then looks correct but does not parse.
 */
function hiddenSpace(content: string): string {
  const line = content.split('\n').findIndex((text) => text.includes('\u00a0')) + 1;
  return line === 0 ? '' : `; line ${line} contains a no-break space: replace it with a plain space`;
}

/**
 * Converts the document to plain values. An unresolved YAML alias, or an excessive number of
 * aliases, is detected only at this step.
 */
function valueOf(file: string, document: Document): unknown {
  try {
    return document.toJS({ maxAliasCount: 100 });
  } catch (error) {
    throw fileError(file, `is neither YAML nor JSON: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function fileError(file: string, problem: string): OptionError {
  return new OptionError([{ key: 'config', value: file, problem, allowed: undefined, origin: undefined }]);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
