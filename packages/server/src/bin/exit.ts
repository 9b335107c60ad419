import { CommanderError } from 'commander';
import { escapeControls } from '../base/escape-controls.ts';
import { rewriteCommandHint } from '../base/command-line/rewrite-command-hints.ts';
import { toServerError } from '../base/errors/to-server-error.ts';

/**
 * Prints the error to standard error as `zkl-server: CODE: message`, and exits with the exit code
 * for that error.
 */
export function exitWith(error: unknown): never {
  // Commander has already printed its own error. It also throws for `--help` and `--version`, with
  // exit code 0.
  if (error instanceof CommanderError) process.exit(error.exitCode === 0 ? 0 : 2);
  const reason = toServerError(error);
  const lines = rewriteCommandHint(reason.message)
    .split('\n')
    .map((line) => `zkl-server: ${reason.code}: ${line}`);
  if (reason.code === 'INTERNAL' && Error.isError(error))
    lines.push(...(error.stack?.split('\n') ?? []).map((line) => `  ${line}`));
  process.stderr.write(`${lines.map(escapeControls).join('\n')}\n`);
  process.exit(reason.exitCode);
}
