import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { shellQuote } from '@zkl/console/internal';
import {
  isOutsideProject,
  mayBePowerShell,
  rewriteCommandHint,
  rewriteScriptHint,
} from '@zkl/server/internal/command-line';
import { CLUSTER_FOLDER } from '../../local-cluster/state/cluster-file.ts';
import { ACCESS_FILES } from '../credentials.ts';
import type { Context, Flag, Settings } from '../context.ts';
import { forPowerShell } from './powershell-quoting.ts';

/** A command that connects to servers, or manages a local cluster. */
const OF_A_CLUSTER = /^`zkl (?!help\b|cert )/;
/** A command without a user's text: in backticks, or after a colon at the end of a hint. */
const FIXED_COMMAND = /`(zkl [\w <>-]+)`|(?<=: )zkl cluster [\w ]+$/g;

/**
 * Completes a `zkl` or `zkl-server` command in backticks, so that it can be pasted. Without the
 * flags and variables that the user chose the cluster with, it could change another cluster.
 */
export function spellCommand({ connection, shell }: Context, command: string): string {
  // zkl's shell stays with its cluster, and has its own rules for quotes.
  if (shell !== undefined) return withProgram(command, rewriteCommandHint);
  const flags = flagsOf(connection.settings).filter(
    ([name]) => name === '--data-dir' || !command.startsWith('`zkl cluster '),
  );
  const line = withFlags(command, flags);
  return withProgram(mayBePowerShell() ? `\`${forPowerShell(line.slice(1, -1))}\`` : line, rewriteCommandHint);
}

/** Like `spellCommand`, for lines that scripts compare. It adds only npx and the given flags. */
export function spellForScripts({ connection, shell }: Context, command: string): string {
  return withProgram(withFlags(command, shell ? [] : (connection.settings.clusterFlags ?? [])), rewriteScriptHint);
}

/** Completes each command in a hint of zkl, unless `commandLine` has written it. */
export function spellHint(context: Context, hint: string): string {
  return hint.replace(FIXED_COMMAND, (found, quoted?: string) => {
    if (/ --(?:endpoints|data-dir|\w+-file) /.test(found)) return found;
    return quoted === undefined ? spellCommand(context, `\`${found}\``).slice(1, -1) : spellCommand(context, found);
  });
}

/** A command of zkl in backticks, as it is typed in zkl's shell or in the system's. */
export function commandLine(context: Context, words: readonly string[]): string {
  const line = words.map(shellQuote).join(' ');
  return context.shell ? `\`${line}\`` : spellCommand(context, `\`zkl ${line}\``);
}

/** Drops what `spellCommand` has added, so that the command also works in zkl's shell. */
export function withoutSpelling(words: readonly string[], settings: Settings): readonly string[] {
  const at = words.findIndex((word) => /(?:^|\/)zkl$/.test(word));
  if (at < 0 || !['', '&', 'npx', 'npx --no-install'].includes(words.slice(0, at).join(' '))) return words;
  const flags = flagsOf(settings);
  let end = words.length;
  // The flags of another cluster stay, and the shell refuses them.
  while (flags.some(([name, value]) => words[end - 2] === name && words[end - 1] === value)) end -= 2;
  return words.slice(at + 1, end);
}

function withProgram(command: string, spell: (hint: string) => string): string {
  // The rest may be a user's text.
  return command.replace(/^`\S+ ./, (start) => spell(start));
}

function withFlags(command: string, flags: readonly Flag[]): string {
  return OF_A_CLUSTER.test(command)
    ? `${[command.slice(0, -1), ...flags.flat().map(shellQuote)].join(' ')}\``
    : command;
}

/** The flags that choose the same cluster and credentials in the user's shell. */
function flagsOf({
  clusterFlags = [],
  variableFlags = [],
  endpoints = [],
  folder: directory,
  access,
}: Settings): Flag[] {
  // A secret that was mistaken for a file name or written into an address must not be printed.
  const isPrintable = (): boolean =>
    endpoints.every((endpoint) => !endpoint.includes('@')) &&
    ACCESS_FILES.flatMap(({ key }) => access?.[key] ?? []).every((file) => existsSync(file));
  // From the user's directory, zkl would find another local cluster, or none.
  const isHidden =
    endpoints.length === 0 && directory === undefined && isOutsideProject() && existsSync(CLUSTER_FOLDER);
  const folderFlags: Flag[] = isHidden ? [['--data-dir', CLUSTER_FOLDER]] : [];
  // A package's script may run in another directory than the user's shell.
  return [...clusterFlags, ...folderFlags, ...(variableFlags.length > 0 && isPrintable() ? variableFlags : [])].map(
    ([name, value]) => [name, name === '--endpoints' ? value : resolve(value)],
  );
}
