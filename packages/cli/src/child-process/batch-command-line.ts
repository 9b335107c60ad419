import { CommandError } from '../output/explain-error.ts';

/** An argument that neither cmd.exe nor a batch file splits or interprets. */
const PLAIN = /^[\p{L}\p{N}_+./:@\\-]+$/u;

/**
 * The command line with which cmd.exe runs a batch file. A batch file sees the quotes as part of an
 * argument, so `if "%1"=="full"` only works if plain arguments have none.
 *
 * @throws CommandError `COMMAND_NOT_STARTED` if an argument has a line break, at which cmd.exe
 * would silently cut the command.
 */
export function batchCommandLine(file: string, args: readonly string[]): string {
  if (args.some((argument) => /[\r\n]/.test(argument)))
    throw new CommandError(
      'COMMAND_NOT_STARTED',
      `${file}: an argument of a batch file cannot contain a line break`,
      'Pass the text in a file or on standard input.',
    );
  return [`"${file}"`, ...args.map(quote)].join(' ');
}

function quote(argument: string): string {
  if (PLAIN.test(argument)) return argument;
  // A script such as npm.cmd passes its arguments on, and cmd.exe then parses them again. A doubled
  // quote keeps the rest of the argument quoted for that, whereas `\"` would end the quoting.
  const quoted = `"${argument.replace(/(\\*)("|$)/g, '$1$1$2$2')}"`;
  return quoted.replace(/["%!^&|<>()]/g, '^$&');
}
