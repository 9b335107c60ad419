import manifest from '../../../package.json' with { type: 'json' };
import { COMPLETION_SCRIPTS } from '../../completion/shell-scripts.ts';
import { UsageError } from '../../output/explain-error.ts';
import type { CommandSpec } from '../../framework/command.ts';

const exit: CommandSpec = {
  name: 'exit',
  summary: 'exit the shell (or press Ctrl-D)',
  only: 'shell',
  run: async ({ shell }) => shell?.exit(),
};

/** The commands about the `zkl` program itself. They need no cluster. */
export const programCommands: readonly CommandSpec[] = [
  {
    name: 'version',
    summary: 'print the version of this program',
    examples: ['version'],
    run: async ({ output }) => output.answer({ command: 'version', version: manifest.version }, () => manifest.version),
  },
  {
    name: 'completion',
    args: '<shell>',
    summary: 'print the script for tab completion in bash, zsh or fish',
    explanation:
      'It completes commands, options, local files and znode paths. For bash, add ' +
      '`eval "$(zkl completion bash)"` to ~/.bashrc. For zsh, add `eval "$(zkl completion zsh)"` to ' +
      '~/.zshrc, after compinit. For fish, add `zkl completion fish | source` to ' +
      '~/.config/fish/config.fish.',
    argTypes: [{ oneOf: Object.keys(COMPLETION_SCRIPTS) }],
    run: async ({ output }, [shell = '']) => {
      const script = Object.hasOwn(COMPLETION_SCRIPTS, shell) ? COMPLETION_SCRIPTS[shell] : undefined;
      if (script === undefined) throw new UsageError(`there is no completion for "${shell}"`, 'Use bash, zsh or fish.');
      output.verbatim({ command: 'completion', shell, script }, () => script.trimEnd());
    },
  },
  exit,
  { ...exit, name: 'quit', summary: 'the same as exit' },
];
