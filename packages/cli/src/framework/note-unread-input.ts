import { mayBePowerShell, unreadInput } from '@zkl/server/internal/launch';
import { Option } from 'commander';
import { ACCESS_FILES, type Access } from './access.js';
import type { CommandSpec } from './command.js';
import type { Invocation } from './program.js';
import { argumentType } from './znode-paths.js';

/**
 * Runs a command, and passes a note to `say` if the command ignores data on standard input. The
 * note comes first, because some commands run until Ctrl-C. But any local file could be a link to
 * standard input, so a command that names one has its turn first.
 */
export async function notingUnreadInput(
  invocation: Invocation & { readonly spec: CommandSpec },
  access: Access | undefined,
  say: (note: string) => void,
  run: () => Promise<number>,
): Promise<number> {
  const { spec, args, options, globals } = invocation;
  const use = spec.input?.(args, options);
  const files = filesOf(invocation, access);
  if (use === 'read' || files.includes('-')) return run();
  // Input that is only inherited must not break `--json 2>&1 | jq`.
  const notesUnknown = use === 'expected' && globals.json !== true;
  const check = (): void => {
    const input = unreadInput(files);
    if (input === 'data' || (input === 'unknown' && notesUnknown)) say(noteOf(spec, use === 'expected'));
  };
  if (files.length > 0) return run().finally(check);
  check();
  return run();
}

function filesOf({ spec, args, options }: Invocation & { readonly spec: CommandSpec }, access?: Access): string[] {
  const fileOptions = spec.options?.filter(({ type }) => type === 'file') ?? [];
  return [
    ...args.filter((_, at) => argumentType(spec, at) === 'file'),
    ...fileOptions.map(({ flags }) => options[new Option(flags).attributeName()]),
    ...ACCESS_FILES.map(({ key }) => access?.[key]),
  ].filter((file) => typeof file === 'string');
}

function noteOf({ name, options = [] }: CommandSpec, isExpected: boolean): string {
  if (isExpected) {
    const quiet = mayBePowerShell() ? '' : ' If null is right, add < /dev/null.';
    return `Standard input is not read, so the data is null. To store the input, pass --from-file -.${quiet}`;
  }
  const hasFlag = options.some(({ flags }) => flags.startsWith('--from-file '));
  return `Standard input is not read by this \`${name}\`.${hasFlag ? ' To read it, pass --from-file -.' : ''}`;
}
