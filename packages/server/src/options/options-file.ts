import { noBreakSpaceHint, yamlReason } from '@zkl/console/internal';
import { parseYaml } from '@zkl/console/syntax';
import { isNode, isScalar, visit, type Document } from 'yaml';
import { readTextOnce } from '../base/files/read-text-file.ts';
import { describeOptions, type OptionDescription } from './describe-options.ts';
import { OptionError } from './option-error.ts';
import { fromText } from './option-text.ts';

/** A file with every option has about 1,000. The search for duplicate keys takes quadratic time. */
const TOKENS_MAX = 20_000;

const GROUPS: ReadonlySet<string> = new Set(describeOptions().flatMap(({ key }) => key.split('.').slice(0, -1)));

/**
 * Reads the options in a YAML or JSON file as key-value pairs, with dotted keys such as
 * `limits.valueBytesMax`. JSON also goes through the YAML parser, which rejects duplicate keys
 * where `JSON.parse` would silently keep the last. Throws an OptionError.
 */
export function readOptionsFile(file: string): [string, unknown][] {
  const text = readText(file);
  const document = parseFile(file, text);
  const content = valueOf(file, document) ?? {};
  if (!isRecord(content)) throw fileError(file, `does not contain a map of options${noBreakSpaceHint(text)}`);
  const options = new Map(describeOptions().map((option) => [option.key, option]));
  const entry = (path: readonly string[], value: unknown): [string, unknown] => {
    const key = path.join('.');
    const option = options.get(key);
    // YAML reads a no-break space as a part of the next key.
    const hint = /\s/.test(key) ? noBreakSpaceHint(text) : '';
    if (hint !== '') throw fileError(file, `has a key that is not an option${hint}`);
    return [key, option === undefined ? value : asWritten(option, value, document, path)];
  };
  const entries = Object.entries(content).flatMap(([key, value]): [string, unknown][] => {
    if (!GROUPS.has(key)) return [entry([key], value)];
    // YAML parses a group as null if all of its lines are commented out.
    if (value === null) return [];
    if (!isRecord(value)) return [[key, value]];
    return Object.entries(value).map(([name, inner]) => entry([key, name], inner));
  });
  if (entries.length > 0) return entries;
  throw fileError(
    file,
    'contains no options: check whatever writes or mounts the file. To use the defaults, start without a file',
  );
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
    return readTextOnce(file);
  } catch (error) {
    throw fileError(file, `cannot be read: ${Error.isError(error) ? error.message : String(error)}`);
  }
}

function parseFile(file: string, text: string): Document {
  const { documents, lines, excess } = parseYaml(text, { uniqueKeys: true, tokensMax: TOKENS_MAX, documentsMax: 2 });
  const [document, second] = documents;
  if (document === undefined)
    throw fileError(file, `has ${excess?.reason} at line ${excess?.line}, which is the limit`);
  const [error] = document.errors;
  if (error === undefined && second !== undefined)
    throw fileError(file, `has a second YAML document at line ${lines.linePos(second.range[0]).line}: merge the two`);
  if (error === undefined) return document;
  const { line, col } = lines.linePos(error.pos[0]);
  const problem = `${yamlReason(error.message)} at line ${line}, column ${col}`;
  throw fileError(file, `is neither YAML nor JSON: ${problem}${noBreakSpaceHint(text)}`);
}

/**
 * Converts the document to plain values. An unresolved YAML alias, or an excessive number of
 * aliases, is detected only at this step.
 */
function valueOf(file: string, document: Document): unknown {
  visit(document, {
    Alias(_key, _alias, ancestors) {
      // Such aliases could form a cycle, or nest values beyond the limit.
      if (ancestors.some((node) => isNode(node) && node.anchor !== undefined))
        throw fileError(file, 'has a YAML alias inside a value with an anchor: write the value out');
    },
  });
  try {
    return document.toJS({ maxAliasCount: 100 });
  } catch (error) {
    throw fileError(
      file,
      `is neither YAML nor JSON: ${yamlReason(Error.isError(error) ? error.message : String(error))}`,
    );
  }
}

function fileError(file: string, problem: string): OptionError {
  return new OptionError([{ key: 'config', value: file, problem, allowed: undefined, origin: undefined }]);
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
