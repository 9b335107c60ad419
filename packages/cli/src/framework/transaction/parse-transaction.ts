import type { Condition, Relation, Transaction } from '@zkl/client-sdk';
import type { Deletion } from '@zkl/client-sdk/internal/tools';
import { refuseUnquotedJson, splitWords } from '../../input/split-words.ts';
import { UsageError } from '../../output/explain-error.ts';
import type { ValueType } from '../command.ts';
import { createMode, ttlOption } from '../arguments/create-mode.ts';
import { integerIn, zxid } from '../arguments/option-parsers.ts';
import type { PathUse } from '../arguments/znode-paths.ts';
import { readStatement, type Statement, type StatementOptions } from './statement.ts';

/** One validated statement. `tell` adds it to a transaction builder. */
export interface TransactionLine {
  readonly text: string;
  /** A comparison (before all steps), a step of a branch, or the `else` between the branches. */
  readonly kind: 'compare' | 'step' | 'else';
  /** Whether it creates an ephemeral znode, in which case the transaction needs a session. */
  readonly isEphemeral: boolean;
  /** What it deletes, unless that may break a lock. */
  readonly guardedDeletion: Deletion | undefined;
  readonly tell: (sink: Transaction) => void;
}

/** Turns a path as typed into the path to send. @throws UsageError */
export type ResolvePath = (typed: string, use: PathUse) => string;

const asTyped: ResolvePath = (typed) => typed;

interface Grammar {
  readonly usage: string;
  readonly min: number;
  readonly max: number;
  readonly options?: StatementOptions;
  readonly kind?: TransactionLine['kind'];
  readonly understand: (statement: Statement) => (sink: Transaction) => void;
}

const version = integerIn('a version', -1, 2 ** 31 - 1);
const ifVersion: StatementOptions = { '--if-version': { takesValue: true } };

const grammars: Readonly<Record<string, Grammar>> = {
  compare: {
    usage:
      'compare version|cversion /path =|!=|<|> <n>; compare czxid|mzxid /path = <zxid>; compare value /path = <text>; compare exists|absent /path',
    ...{ min: 2, max: 4, kind: 'compare' },
    understand: (statement) => {
      const condition = conditionOf(statement);
      return (sink) => sink.when(statement.args[1] ?? '', condition);
    },
  },
  else: { usage: 'else', min: 0, max: 0, kind: 'else', understand: () => (sink) => sink.otherwise() },
  create: {
    usage: 'create /path [data] [-e] [-s] [-c] [--ttl <duration>] [--if-absent]',
    ...{ min: 1, max: 2 },
    options: {
      ...{ '--ephemeral': { takesValue: false }, '--sequential': { takesValue: false } },
      ...{ '--container': { takesValue: false }, '--ttl': { takesValue: true }, '--if-absent': { takesValue: false } },
    },
    understand: ({ args: [path = '', data], options }) => {
      const { ephemeral, sequential, container, ttl } = options;
      const ttlMs = typeof ttl === 'string' ? ttlOption.parse(ttl) : undefined;
      const mode = createMode({
        ephemeral: ephemeral === true,
        sequential: sequential === true,
        container: container === true,
        ...(ttlMs !== undefined && { ttl: ttlMs }),
      });
      return (sink) => sink.create(path, data ?? null, { ...mode, ifAbsent: options['if-absent'] === true });
    },
  },
  set: {
    usage: 'set /path <data> [--if-version <n>]',
    ...{ min: 2, max: 2, options: ifVersion },
    understand: (statement) => {
      const [[path = '', data = ''], wanted] = [statement.args, versionOf(statement)];
      return (sink) => sink.set(path, data, wanted);
    },
  },
  delete: {
    usage: 'delete /path [-R] [--break-locks] [--if-version <n>]',
    ...{ min: 1, max: 1 },
    options: { ...ifVersion, '--recursive': { takesValue: false }, '--break-locks': { takesValue: false } },
    understand: (statement) => {
      const [[path = ''], wanted] = [statement.args, versionOf(statement)];
      return (sink) =>
        statement.options.recursive === true ? sink.deleteRecursive(path, wanted) : sink.delete(path, wanted);
    },
  },
  check: {
    usage: 'check /path [version]',
    ...{ min: 1, max: 2 },
    understand: ({ args: [path = '', wanted] }) => {
      const number = wanted === undefined ? undefined : version(wanted);
      return (sink) => sink.check(path, number);
    },
  },
  'check-absent': onPath('check-absent', (path) => (sink) => sink.checkAbsent(path)),
  get: onPath('get', (path) => (sink) => sink.get(path)),
  exists: onPath('exists', (path) => (sink) => sink.exists(path)),
};

/** The usage of each statement, for the help. */
export const transactionUsage: readonly string[] = Object.values(grammars).map(({ usage }) => usage);

/** Whether each argument of `txn` is a statement, which is split into words again. */
const areStatements = ([first = '']: readonly string[]): boolean => /\s/.test(first);

/**
 * Parses the arguments of `txn`. If the first argument contains whitespace, each argument is one
 * statement. Otherwise the arguments are single words, and `;` separates statements.
 *
 * @throws UsageError
 */
export function readArguments(args: readonly string[], resolve = asTyped): TransactionLine[] {
  if (areStatements(args)) return readLines(args, resolve);
  const statements: string[][] = [[]];
  for (const word of args) {
    if (word === ';') statements.push([]);
    else statements.at(-1)?.push(word);
  }
  return inOrder(statements.filter((words) => words.length > 0).map((words) => readWords(words, resolve)));
}

/** Parses one statement per line, skipping empty lines and `#` comments. @throws UsageError */
export function readLines(lines: Iterable<string>, resolve = asTyped): TransactionLine[] {
  const statements: TransactionLine[] = [];
  for (const line of lines) {
    const { words, open } = splitWords(line);
    if (open !== undefined)
      throw new UsageError(
        `the line ends with an unmatched ${open}: ${line}`,
        'Close the quote, or escape the character with a backslash.',
      );
    refuseUnquotedJson(line);
    if (words.length > 0)
      statements.push(
        readWords(
          words.map(({ text }) => text),
          resolve,
        ),
      );
  }
  return inOrder(statements);
}

/** The type of the word that follows `words`, the arguments of `txn` so far. For completion. */
export function nextWordType(words: readonly string[]): ValueType {
  const [keyword, ...rest] = words.slice(words.lastIndexOf(';') + 1).filter((word) => !word.startsWith('-'));
  if (keyword === undefined) return { oneOf: Object.keys(grammars) };
  if (keyword !== 'else' && rest.length === pathIndex(keyword)) return 'znode';
  return keyword === 'compare' && rest.length === 0 ? { oneOf: COMPARED } : 'text';
}

const COMPARED = ['version', 'cversion', 'czxid', 'mzxid', 'value', 'exists', 'absent'];

/** Which argument of a statement is its path. */
function pathIndex(keyword: string): number {
  return keyword === 'compare' ? 1 : 0;
}

function readWords(words: readonly string[], resolve: ResolvePath): TransactionLine {
  const [keyword = ''] = words;
  const grammar = Object.hasOwn(grammars, keyword) ? grammars[keyword] : undefined;
  if (!grammar) {
    const hint = `The statements are ${Object.keys(grammars).join(', ')}: see \`help txn\`.`;
    throw new UsageError(`"${keyword}" is not a transaction statement: ${words.join(' ')}`, hint);
  }
  const usage = `Usage: ${grammar.usage}`;
  const statement = readStatement(words, grammar.options ?? {}, { ...grammar, usage });
  const use = { isWrite: true, isPrefix: statement.options.sequential === true, isDelete: keyword === 'delete' };
  const args = statement.args.map((arg, index) => (index === pathIndex(keyword) ? resolve(arg, use) : arg));
  const isGuarded = use.isDelete && !statement.options['break-locks'];
  return {
    text: statement.text,
    kind: grammar.kind ?? 'step',
    isEphemeral: keyword === 'create' && statement.options.ephemeral === true,
    guardedDeletion: isGuarded ? { path: args[0]!, isRecursive: statement.options.recursive === true } : undefined,
    tell: grammar.understand({ ...statement, args }),
  };
}

/**
 * Checks the order of the statements. Comparisons are evaluated before all steps, so one written
 * after a step is rejected: it would wrongly appear to see that step's effect.
 */
function inOrder(lines: TransactionLine[]): TransactionLine[] {
  const firstOther = lines.findIndex(({ kind }) => kind !== 'compare');
  const late = lines.find(({ kind }, index) => kind === 'compare' && firstOther >= 0 && index > firstOther);
  if (late) throw new UsageError(`a comparison comes after a step: ${late.text}`, 'Put all comparisons first.');
  if (lines.filter(({ kind }) => kind === 'else').length > 1)
    throw new UsageError('the transaction has more than one `else`', 'A transaction has at most two branches.');
  return lines;
}

function onPath(keyword: string, tell: (path: string) => (sink: Transaction) => void): Grammar {
  return { usage: `${keyword} /path`, min: 1, max: 1, understand: ({ args: [path = ''] }) => tell(path) };
}

function versionOf({ options }: Statement): { readonly version?: number } {
  const wanted = options['if-version'];
  return typeof wanted === 'string' ? { version: version(wanted) } : {};
}

function conditionOf({ args: [field = '', , operator, operand], text }: Statement): Condition {
  const usage = `Usage: ${grammars.compare?.usage}`;
  if (field === 'exists' || field === 'absent') {
    if (operator !== undefined) throw new UsageError(`\`compare ${field}\` takes only a path: ${text}`, usage);
    return { exists: field === 'exists' };
  }
  if (!isOperator(operator) || operand === undefined)
    throw new UsageError(`a comparison needs an operator and a value: ${text}`, usage);
  switch (field) {
    case 'version':
      return { version: [operator, version(operand)] };
    case 'cversion':
      return { cversion: [operator, version(operand)] };
    case 'czxid':
      return { czxid: [operator, zxid(operand)] };
    case 'mzxid':
      return { mzxid: [operator, zxid(operand)] };
    case 'value':
      return { value: [operator, operand] };
    default:
      throw new UsageError(`"${field}" cannot be compared: ${text}`, usage);
  }
}

function isOperator(text: string | undefined): text is Relation<unknown>[0] {
  return text === '=' || text === '!=' || text === '<' || text === '>';
}
