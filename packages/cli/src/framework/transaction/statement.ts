import { UsageError } from '../../output/explain-error.ts';

/** The options that a statement accepts, by long flag, and whether each takes a value. */
export type StatementOptions = Readonly<Record<string, { readonly takesValue: boolean }>>;

/** One parsed statement of a transaction. */
export interface Statement {
  /** The original text, for messages. */
  readonly text: string;
  readonly args: readonly string[];
  /**
   * Keyed by long name without the dashes. The value is `true` for an option that takes no value.
   */
  readonly options: Readonly<Record<string, string | true>>;
}

const shortNames: Readonly<Record<string, string>> = {
  '-e': '--ephemeral',
  '-s': '--sequential',
  '-c': '--container',
  '-R': '--recursive',
};

/**
 * Splits a statement into arguments and options. An unknown word with two leading dashes is an
 * error, but one with a single dash is an argument, so `-5` and `-x` can be data. Everything after
 * `--` is an argument.
 *
 * @throws UsageError for an unknown option, a missing value, or the wrong number of arguments.
 */
export function readStatement(
  words: readonly string[],
  known: StatementOptions,
  { min, max, usage }: { readonly min: number; readonly max: number; readonly usage: string },
): Statement {
  const [keyword = '', ...rest] = words;
  const text = words.join(' ');
  const args: string[] = [];
  const options: Record<string, string | true> = {};
  for (let index = 0; index < rest.length; index += 1) {
    const word = rest[index] ?? '';
    if (word === '--') {
      args.push(...rest.slice(index + 1));
      break;
    }
    const name = shortNames[word] ?? word;
    const option = Object.hasOwn(known, name) ? known[name] : undefined;
    if (option) {
      const value = option.takesValue ? rest[(index += 1)] : true;
      if (value === undefined) throw new UsageError(`${name} needs a value: ${text}`, usage);
      options[name.slice(2)] = value;
    } else if (word.startsWith('--')) {
      throw new UsageError(`unknown option ${word} for \`${keyword}\` in a transaction: ${text}`, usage);
    } else args.push(word);
  }
  if (args.length < min || args.length > max)
    throw new UsageError(`too ${args.length < min ? 'few' : 'many'} arguments: ${text}`, usage);
  return { text, args, options };
}
