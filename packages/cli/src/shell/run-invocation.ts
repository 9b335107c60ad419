import type { CommandSpec } from '../framework/command.ts';
import { spellHint } from '../framework/hints/format-suggested-command.ts';
import type { Context } from '../framework/context.ts';
import { resolvePaths } from '../framework/arguments/znode-paths.ts';
import { EXIT_OK } from '../output/explain-error.ts';
import { showError } from '../output/show-error.ts';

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
