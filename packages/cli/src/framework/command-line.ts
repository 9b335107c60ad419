import { shellWord } from '@zkl/client-sdk/internal';
import { pasteable } from '@zkl/server/internal/launch';
import type { Context } from './context.js';

/**
 * Completes a `zkl` or `zkl-server` command in backticks, so that it can be pasted. Without the
 * flags that the user chose the cluster with, it could change another cluster.
 */
export function spellCommand({ connection, shell }: Context, command: string): string {
  // The rest may be a user's text.
  const spelled = command.replace(/^`\S+ ./, (start) => pasteable(start));
  // zkl's shell stays with its cluster, and refuses these flags.
  if (shell !== undefined || !/^`zkl (?!help )/.test(command)) return spelled;
  return `${[spelled.slice(0, -1), ...(connection.settings.clusterFlags ?? []).map(shellWord)].join(' ')}\``;
}

/** A command of zkl in backticks, as it is typed in zkl's shell or in the system's. */
export function commandLine(context: Context, words: readonly string[]): string {
  const line = words.map(shellWord).join(' ');
  return context.shell ? `\`${line}\`` : spellCommand(context, `\`zkl ${line}\``);
}
