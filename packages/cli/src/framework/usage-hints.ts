import { mayBePowerShell } from '@zkl/server/internal/launch';
import type { CommanderError } from 'commander';
import { UsageError } from '../output/explain-error.js';
import type { CommandSpec } from './command.js';
import { usageOf } from './help-command.js';

/** Unix commands that zkl has under another name. */
const EQUIVALENTS: ReadonlyMap<string, string> = new Map([
  ['cat', 'get'],
  ['mkdir', 'create -p'],
  ['rmdir', 'rm'],
  ['touch', 'create'],
]);

/** Matched against the command and its unknown option, or `...` for too many arguments. */
const HINTS: readonly (readonly [mistake: RegExp, hint: string])[] = [
  [/^import \.\.\.$/, 'Name the file with --from-file.'],
  [/^export \.\.\.$/, 'Name the file with --to-file.'],
  [/^(cp|mv) (-[rRa]|--recursive)$/, 'Omit it: the descendants are always included.'],
  [/^find -name$/, 'Use --name, with two dashes.'],
  [/^ls -\w*l/, 'Use --stat to show details.'],
  [/^(put|set|create) \.\.\.$/, `Put data with spaces or quotes in single quotes: '{"a": 1}'.`],
];

/**
 * Converts an error of commander, and adds the fix if the mistake is a common one.
 *
 * @param command - The first word that is not a global option.
 * @param help - The advice that fits every mistake.
 */
export function toUsageError(
  table: readonly CommandSpec[],
  command: string,
  error: CommanderError,
  help: string,
): UsageError {
  const isUnknown = error.message.includes(`unknown command '${command}'`);
  const equivalent =
    EQUIVALENTS.get(command) ?? table.find(({ name }) => isUnknown && name === `cluster ${command}`)?.name;
  if (equivalent) return new UsageError(`unknown command '${command}'`, `Use \`${equivalent}\`. ${help}`);
  const message = error.message.replace(/^error: /, '').replace(/\n/g, ' ');
  const what = error.code === 'commander.excessArguments' ? '...' : /^unknown option '(.+)'/s.exec(message)?.[1];
  if (what !== undefined && what !== '...' && mayBeData(command, what)) {
    const dashes = mayBePowerShell() ? "'--', with the quotes," : '--';
    const hint = `If it is the data, put ${dashes} before it, or use --from-file, which also hides it from other users.`;
    return new UsageError('an argument starts with a dash, but is not an option', `${hint} ${help}`);
  }
  const hint = HINTS.find(([mistake]) => mistake.test(`${command} ${what}`))?.[1] ?? subcommandHint(table, message);
  return new UsageError(message, hint === undefined ? help : `${hint} ${help}`);
}

/** Data may be a secret, such as a PEM key, so an error must not repeat what could be data. */
function mayBeData(command: string, option: string): boolean {
  const isOptionLike = /^(?:-[a-zA-Z]|--[a-z]{1,12}(?:-[a-z]{1,12}){0,2})$/.test(option);
  return /^(?:put|set|create|write|guess)$/.test(command) && !isOptionLike;
}

/** Commander reports an unknown subcommand, as in `sessions kill ID`, as too many arguments. */
function subcommandHint(table: readonly CommandSpec[], message: string): string | undefined {
  const command = /too many arguments for '([^']+)'/.exec(message)?.[1];
  const usages = table.flatMap((spec) =>
    command && spec.name.startsWith(`${command} `) ? `\`${usageOf(spec)}\`` : [],
  );
  return usages.length === 0 ? undefined : `Did you mean ${usages.join(' or ')}?`;
}
