import { readFileSync } from 'node:fs';
import { isScalar, parseDocument, type Document } from 'yaml';
import { decodeText } from '../base/decode-text.js';
import { describeOptions, type OptionDescription } from './describe-options.js';
import { OptionError } from './option-error.js';
import { fromText } from './option-text.js';

/** A config file is small; anything larger is something else. */
const FILE_BYTES_MAX = 1024 * 1024;

const GROUPS: ReadonlySet<string> = new Set(describeOptions().flatMap(({ key }) => key.split('.').slice(0, -1)));

/**
 * The options that a YAML or JSON file gives, by key; those of a group as `limits.valueBytesMax`.
 * JSON is YAML, and YAML's reader refuses a key that stands twice, where JSON's would silently take
 * the last. Throws an OptionError.
 */
export function readOptionsFile(file: string): [string, unknown][] {
  const document = parseFile(file, readText(file));
  const content = valueOf(file, document) ?? {};
  if (!isRecord(content)) throw fileError(file, 'does not hold a map of options');
  const options = new Map(describeOptions().map((option) => [option.key, option]));
  const entry = (path: readonly string[], value: unknown): [string, unknown] => {
    const key = path.join('.');
    const option = options.get(key);
    return [key, option === undefined ? value : asWritten(option, value, document, path)];
  };
  return Object.entries(content).flatMap(([key, value]): [string, unknown][] => {
    if (!GROUPS.has(key)) return [entry([key], value)];
    // A group whose lines are all comments.
    if (value === null) return [];
    if (!isRecord(value)) return [[key, value]];
    return Object.entries(value).map(([name, inner]) => entry([key, name], inner));
  });
}

/**
 * Quotes make no difference: templates put them around numbers, and people leave them away from
 * names made of digits. Such a name is taken as it is written, since the number of YAML may have
 * lost digits.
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
    if (content.byteLength > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX} bytes`);
    return decodeText(content);
  } catch (error) {
    throw fileError(file, `cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function parseFile(file: string, content: string): Document {
  const document = parseDocument(content, { uniqueKeys: true, prettyErrors: true });
  const [error] = document.errors;
  if (error === undefined) return document;
  // The message ends with a picture of the place, over several lines.
  const [problem = ''] = error.message.split('\n');
  throw fileError(file, `is neither YAML nor JSON: ${problem.replace(/:$/, '')}${hiddenSpace(content)}`);
}

/** Text that was copied from a page or a letter looks right, and is not. */
function hiddenSpace(content: string): string {
  const line = content.split('\n').findIndex((text) => text.includes('\u00a0')) + 1;
  return line === 0 ? '' : `; line ${line} holds a no-break space: type a plain one in its place`;
}

/** An alias of nothing, or more of them than any file of options has, shows only here. */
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
