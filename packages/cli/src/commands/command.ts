import type { Context } from './context.js';

/** One option of a command, in commander's notation. */
export interface OptionSpec {
  /** Such as `--size <n>`. */
  readonly flags: string;
  readonly summary: string;
  /** Converts the argument to the value that `run` receives. @throws UsageError */
  readonly parse?: (text: string) => unknown;
}

/**
 * Defines one command. The shell, one-shot use, help and completion are all generated from the
 * table of these definitions.
 */
export interface CommandSpec {
  /** One word, or two: `cluster kill-leader`. */
  readonly name: string;
  /** In commander's notation: `<value>`, `[path]`. */
  readonly args?: string;
  /** One line. */
  readonly summary: string;
  /** A paragraph for the help that explains what the command does in the cluster. */
  readonly teaches?: string;
  /** Complete command lines, as typed in the shell. */
  readonly examples?: readonly string[];
  readonly options?: readonly OptionSpec[];
  /** Restricts the command to the shell. Default: available everywhere. */
  readonly only?: 'shell';
  /** The type of the first argument, for tab completion. */
  readonly completes?: 'path' | 'server' | 'command';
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
  readonly run: (
    context: Context,
    args: readonly string[],
    options: Readonly<Record<string, unknown>>,
  ) => Promise<number | void>;
}
