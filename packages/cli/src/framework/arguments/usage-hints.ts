import { mayBePowerShell } from '@zkl/server/internal/command-line';
import type { CommanderError } from 'commander';
import { UsageError } from '../../output/explain-error.ts';

/**
 * Converts an error of commander, which itself suggests similar commands and options.
 *
 * @param command - The first word that is not a global option.
 * @param help - The advice that fits every mistake.
 */
export function toUsageError(command: string, error: CommanderError, help: string): UsageError {
  const message = error.message.replace(/^error: /, '').replace(/\n/g, ' ');
  const option = /^unknown option '(.+)'/s.exec(message)?.[1];
  if (option !== undefined && mayBeData(command, option)) {
    const dashes = mayBePowerShell() ? "'--', with the quotes," : '--';
    const hint = `If it is the data, put ${dashes} before it, or use --from-file, which also hides it from other users.`;
    return new UsageError('an argument starts with a dash, but is not an option', `${hint} ${help}`);
  }
  return new UsageError(message, help);
}

/** Data may be a secret, such as a PEM key, so an error must not repeat what could be data. */
function mayBeData(command: string, option: string): boolean {
  const isOptionLike = /^(?:-[a-zA-Z]|--[a-z]{1,12}(?:-[a-z]{1,12}){0,2})$/.test(option);
  return /^(?:put|set|create|write|guess)$/.test(command) && !isOptionLike;
}
