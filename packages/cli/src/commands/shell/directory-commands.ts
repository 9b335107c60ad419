import { escapeName } from '../../output/format-value.ts';
import { CommandError, missingZnodeHint, UsageError } from '../../output/explain-error.ts';
import type { CommandSpec } from '../../framework/command.ts';
import { callOptions, type Context } from '../../framework/context.ts';
import { resolvePath } from '../../framework/arguments/znode-paths.ts';

/** The commands for the shell's working directory. */
export const directoryCommands: readonly CommandSpec[] = [
  {
    name: 'cd',
    args: '[path]',
    summary: 'change the working directory, against which relative paths are resolved',
    explanation:
      'Any existing znode can be the working directory, and the prompt shows it. Without a path, ' +
      'cd goes to the root, and `cd -` goes back to the previous directory. Background jobs keep ' +
      'the path that they started with.',
    examples: ['cd /app', 'cd ../locks', 'cd -', 'cd'],
    only: 'shell',
    argTypes: ['unresolvedZnode'],
    run: changeDirectory,
  },
  {
    name: 'pwd',
    summary: 'print the working directory',
    examples: ['pwd'],
    only: 'shell',
    run: async ({ output, shell }) => {
      const path = shell?.directory.current ?? '/';
      output.verbatim({ command: 'pwd', path }, () => escapeName(path));
    },
  },
];

async function changeDirectory(context: Context, [typed = '/']: readonly string[]): Promise<void> {
  const { connection, output, shell } = context;
  if (!shell) return;
  const { directory } = shell;
  const path = typed === '-' ? directory.previous : resolvePath(context, typed);
  if (path === undefined) throw new UsageError('there is no previous directory', 'Use `cd <path>` first.');
  if (path !== '/' && !(await (await connection.client()).exists(path, callOptions(context))))
    throw new CommandError('NO_NODE', `${path} does not exist`, missingZnodeHint(path));
  directory.previous = directory.current;
  directory.current = path;
  if (output.json || typed === '-') output.verbatim({ command: 'cd', path }, () => escapeName(path));
}
