import { ServerError } from '../base/errors/server-error.ts';

/** One validation problem with one option. */
export interface OptionProblem {
  /** The option's name as written in a configuration file, such as `limits.valueBytesMax`. */
  readonly key: string;
  /** The given value as text, with secrets masked. Undefined if no value was given. */
  readonly value: string | undefined;
  readonly problem: string;
  /** A description of the allowed values. Undefined if it would not help to fix the problem. */
  readonly allowed: string | undefined;
  /**
   * The source of the value: `--port`, `ZKL_PORT`, the path of a file, or `createServer`. Undefined
   * for a default value.
   */
  readonly origin: string | undefined;
}

/** Thrown for invalid options. Lists all problems at once. The process exits with code 2. */
export class OptionError extends ServerError {
  readonly problems: readonly OptionProblem[];

  constructor(problems: readonly OptionProblem[]) {
    super('CONFIGURATION', problems.map(describeProblem).join('\n'));
    this.name = 'OptionError';
    this.problems = problems;
  }
}

function describeProblem({ key, value, problem, allowed, origin }: OptionProblem): string {
  const given = value === undefined ? '' : ` = ${value}`;
  const from = origin === undefined ? '' : ` (from ${origin})`;
  const range = allowed === undefined ? '' : `; allowed: ${allowed}`;
  return `${key}${given}${from}: ${problem}${range}`;
}
