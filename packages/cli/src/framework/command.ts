import type { Context } from './context.ts';
import type { OptionValues } from './option-values.ts';

/** What an argument or the value of an option is. It decides how the word is completed. */
export type ValueType =
  /**
   * A znode path. `run` receives it resolved against the shell's working directory, which is also
   * the default of an optional argument.
   */
  | 'znode'
  /** Completed as a znode path, but passed to `run` as typed. */
  | 'unresolvedZnode'
  /** A local file. */
  | 'file'
  /** A local directory. */
  | 'directory'
  /** A local program and its arguments. */
  | 'program'
  /** A server id. */
  | 'server'
  /** The name of a zkl command. */
  | 'command'
  /** The statements of a transaction. */
  | 'statement'
  /** Any text, which is not completed. */
  | 'text'
  | { readonly oneOf: readonly string[] };

/** One option of a command, in commander's notation. */
export interface OptionSpec {
  /** Such as `--size <n>`. */
  readonly flags: string;
  readonly summary: string;
  /** The type of its value. Default: text. */
  readonly type?: ValueType;
  /**
   * Converts the argument. `previous` is the result for the same option before it.
   *
   * @throws UsageError
   */
  parse?(this: void, text: string, previous: unknown): unknown;
}

/**
 * Defines one command. The shell, one-shot use, help and completion are all generated from the
 * table of these definitions.
 */
export interface CommandSpec<Options extends readonly OptionSpec[] = readonly OptionSpec[]> {
  /** One word, or two: `cluster kill-leader`. */
  readonly name: string;
  /** The heading under which the help lists it. The command table sets it. */
  readonly group?: string;
  /** In commander's notation: `<value>`, `[path]`. */
  readonly args?: string;
  /** One line. */
  readonly summary: string;
  /** A paragraph for the help that explains what the command does in the cluster. */
  readonly explanation?: string;
  /** Complete command lines, as typed in the shell. */
  readonly examples?: readonly string[];
  readonly options?: Options;
  /** Restricts the command to the shell. Default: available everywhere. */
  readonly only?: 'shell';
  /** The type of each argument in `args`; a variadic one has a single entry. Default: text. */
  readonly argTypes?: readonly ValueType[];
  /**
   * Whether it writes to the cluster. Errors then say whether the write took effect. Default:
   * false.
   */
  readonly isWrite?: boolean;
  /** What to do after an unknown outcome. Default: read before writing again. */
  readonly unknownHint?: string;
  /** Treat unknown options as arguments, for a command with its own grammar. Default: false. */
  readonly takesAnyWord?: boolean;
  /** Resolves with the exit code, or with nothing for 0. */
  readonly run: (context: Context, args: readonly string[], options: OptionValues<Options>) => Promise<number | void>;
}

/** Defines a command with options. Its `run` can read exactly those that it declares. */
export function defineCommand<const Options extends readonly OptionSpec[]>(spec: CommandSpec<Options>): CommandSpec {
  return spec;
}
