import { Option } from 'commander';
import type { CommandSpec, OptionSpec, ValueType } from '../framework/command.ts';
import { GROUP_SUMMARIES, globalOptions, type ParseOptions } from '../framework/arguments/parse-invocation.ts';
import { nextWordType } from '../framework/transaction/parse-transaction.ts';
import { argumentType, writesAtPath } from '../framework/arguments/znode-paths.ts';
import type { Candidate } from './candidate.ts';

/** What may stand at the cursor, as far as the command table says. */
export interface WordRole {
  /** Commands, subcommands or options, not yet filtered by what was typed. */
  readonly words: readonly Candidate[];
  readonly type: ValueType;
  /** The start of the word that is not part of the value: `--scope=`, or empty. */
  readonly head: string;
  /** Whether the command rejects a znode path that ends with a slash. */
  readonly rejectsSlash?: boolean;
}

interface Scan {
  readonly spec: CommandSpec | undefined;
  /** The words that are neither options nor their values, including the name of the command. */
  readonly operands: readonly string[];
  /** The global options and their values, as `--flag=value`. */
  readonly globals: readonly string[];
  /** The last word, if it is an option that still needs its value. */
  readonly pending: OptionSpec | undefined;
  readonly isAfterOptions: boolean;
}

/** Sorts the words of a command line that may be incomplete or invalid, which commander cannot. */
export function scanWords(table: readonly CommandSpec[], words: readonly string[], where: ParseOptions['where']): Scan {
  const known = globalOptions(where);
  const nameWordsMax = Math.max(...table.map(({ name }) => name.split(' ').length));
  const [operands, globals] = [[] as string[], [] as string[]];
  let spec: CommandSpec | undefined;
  let pending: OptionSpec | undefined;
  let isAfterOptions = false;
  for (const word of words) {
    if (pending) {
      if (known.includes(pending)) globals.push(`${new Option(pending.flags).long}=${word}`);
      pending = undefined;
    } else if (isAfterOptions || !/^-./.test(word)) {
      operands.push(word);
      if (operands.length <= nameWordsMax) spec = table.find(({ name }) => name === operands.join(' ')) ?? spec;
    } else if (word === '--') isAfterOptions = true;
    else {
      const option = findOption([...known, ...(spec?.options ?? [])], word.split('=')[0] ?? '');
      if (!option?.flags.includes('<')) continue;
      if (!word.includes('=')) pending = option;
      else if (known.includes(option)) globals.push(word);
    }
  }
  return { spec, operands, globals, pending, isAfterOptions };
}

/** The role of the word that starts with `prefix` and follows the words `before`. */
export function roleOf(
  commands: readonly CommandSpec[],
  before: readonly string[],
  prefix: string,
  where: ParseOptions['where'],
): WordRole {
  const table = commands.filter(({ only }) => only === undefined || only === where);
  const { spec, operands, pending, isAfterOptions } = scanWords(table, before, where);
  if (pending) return { words: [], type: pending.type ?? 'text', head: '' };
  if (prefix.startsWith('-') && !isAfterOptions) {
    const options = [...(spec?.options ?? []), ...globalOptions(where)];
    const head = prefix.slice(0, prefix.indexOf('=') + 1);
    if (head !== '') return { words: [], type: findOption(options, head.slice(0, -1))?.type ?? 'text', head };
    // Each option is offered once, by its first long name.
    const words = options.map(({ flags, summary }) => ({ text: /--[\w-]+/.exec(flags)?.[0] ?? flags, summary }));
    return { words, type: 'text', head };
  }
  const args = operands.slice(spec?.name.split(' ').length);
  const type = (spec && argumentType(spec, args.length)) ?? 'text';
  return {
    // `quota set` is a command of its own, beside `quota`.
    words: nextWords(table, type === 'command' ? args : operands),
    type: type === 'statement' ? nextWordType(args) : type,
    rejectsSlash: spec !== undefined && where === 'oneShot' && writesAtPath(spec),
    head: '',
  };
}

function findOption(options: readonly OptionSpec[], flag: string): OptionSpec | undefined {
  return options.find(({ flags }) => flags.split(/[ ,]+/).includes(flag));
}

/** The words that can follow `before` in the names of commands. */
function nextWords(table: readonly CommandSpec[], before: readonly string[]): Candidate[] {
  const next = table
    .map(({ name }) => name.split(' '))
    .filter((words) => before.every((word, index) => words[index] === word))
    .flatMap((words) => words[before.length] ?? []);
  return [...new Set(next)].map((text) => {
    const spec = table.find(({ name }) => name === [...before, text].join(' '));
    return { text, summary: spec?.summary ?? GROUP_SUMMARIES[text] ?? '' };
  });
}
