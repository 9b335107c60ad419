import type { CommandSpec } from '../framework/command.js';
import { spellHint } from '../framework/hints/format-suggested-command.js';
import type { Context } from '../framework/context.js';
import { resolvePaths } from '../framework/arguments/znode-paths.js';
import { EXIT_OK } from '../output/explain-error.js';
import { showError } from '../output/show-error.js';

/** Runs a command and shows its error if it fails. Never throws. @returns The exit code. */
export async function runCommand(
  spec: CommandSpec,
  context: Context,
  args: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<number> {
  try {
    const resolved = resolvePaths(spec, context, args, options);
    return (await spec.run(context, resolved.args, resolved.options)) ?? EXIT_OK;
  } catch (error) {
    return showError(context.output, error, {
      command: spec.name,
      isWrite: spec.isWrite ?? false,
      unknownHint: spec.unknownHint,
      isLocal: context.connection.settings.endpoints === undefined,
      spell: (hint) => spellHint(context, hint),
    });
  }
}
