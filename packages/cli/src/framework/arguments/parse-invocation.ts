import { Command, CommanderError, Option } from 'commander';
import { UsageError } from '../../output/explain-error.ts';
import { createStyle } from '../../output/style.ts';
import { ACCESS_FILES, type CredentialOptions } from '../credentials.ts';
import type { CommandSpec, OptionSpec, ValueType } from '../command.ts';
import { explain } from '../help-command.ts';
import * as parsers from './option-parsers.ts';
import { toUsageError } from './usage-hints.ts';

/** A parsed command line. */
export interface Invocation {
  /** Undefined if no command was given. */
  readonly spec: CommandSpec | undefined;
  readonly args: readonly string[];
  readonly options: Readonly<Record<string, unknown>>;
  /** The options that every command takes. */
  readonly globals: GlobalOptions;
}

export interface GlobalOptions extends CredentialOptions {
  readonly json?: boolean;
  /** As typed: see `toSettings`. */
  readonly endpoints?: string;
  readonly folder?: string;
  readonly server?: number;
  readonly timeout?: number;
}

/** The text for `--help` or `--version`. There is no command to run. */
export interface Printed {
  readonly printed: string;
}

export interface ParseOptions {
  readonly where: 'shell' | 'oneShot';
  readonly version: string;
  readonly colors: boolean;
  /**
   * Whether a missing command opens the shell instead of being an error. Default: in one-shot use.
   */
  readonly shellByDefault?: boolean;
}

/**
 * Parses a command line against the command table.
 *
 * @throws UsageError for an unknown command or option, or the wrong number of arguments.
 */
export function parseInvocation(
  table: readonly CommandSpec[],
  words: readonly string[],
  options: ParseOptions,
): Invocation | Printed {
  let printed = '';
  let chosen: Pick<Invocation, 'spec' | 'args' | 'options'> = { spec: undefined, args: [], options: {} };
  const program = createProgram(options).configureOutput({
    writeOut: (text) => (printed += text),
    // The caller prints errors, in the same format as all other errors.
    writeErr: () => undefined,
  });
  const groups = new Map<string, Command>();
  for (const spec of table) {
    if (spec.only === 'shell' && options.where !== 'shell') continue;
    addCommand(program, groups, spec, options, (args, values) => (chosen = { spec, args, options: values }));
  }
  try {
    program.parse([...words], { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return { printed };
    const hint = options.where === 'shell' ? 'See `help`.' : 'See `zkl help`.';
    if (error.code === 'commander.help') throw incomplete(table, words);
    throw toUsageError(program.args[0] ?? '', error, hint);
  }
  // In one-shot use, the default action swallows an unknown command. Parse again without that
  // action, so that commander reports the error and suggests a similar command.
  if (!chosen.spec && program.args.length > 0)
    return parseInvocation(table, program.args, { ...options, shellByDefault: false });
  return { ...chosen, globals: program.opts<GlobalOptions>() };
}

/** The error for a command group, such as `cluster`, without a subcommand. */
function incomplete(table: readonly CommandSpec[], words: readonly string[]): UsageError {
  const first = words.find((word) => table.some(({ name }) => name.startsWith(`${word} `))) ?? '';
  const next = table.flatMap(({ name }) => (name.startsWith(`${first} `) ? name.slice(first.length + 1) : []));
  return new UsageError(`\`${first}\` requires a subcommand`, `Add one of: ${next.join(', ')}. See \`help ${first}\`.`);
}

type OnChosen = (args: readonly string[], options: Readonly<Record<string, unknown>>) => void;

function addCommand(
  program: Command,
  groups: Map<string, Command>,
  spec: CommandSpec,
  options: ParseOptions,
  onChosen: OnChosen,
): void {
  const words = spec.name.split(' ');
  const name = words.at(-1) ?? '';
  const parent = words.length === 1 ? program : groupOf(program, groups, words[0] ?? '');
  const command = parent.command(spec.args === undefined ? name : `${name} ${spec.args}`, { hidden: false });
  command.summary(spec.summary).description(spec.summary).copyInheritedSettings(parent).allowExcessArguments(false);
  if (words.length === 1) groups.set(name, command);
  if (spec.group !== undefined) (words.length === 1 ? command : parent).helpGroup(`${spec.group}:`);
  if (spec.takesAnyWord) command.allowUnknownOption(true);
  command.helpInformation = () => `zkl ${explain(spec, createStyle(options.colors))}\n`;
  for (const { flags, summary, parse } of spec.options ?? []) {
    const option = new Option(flags, summary);
    command.addOption(parse ? option.argParser(parse) : option);
  }
  command.action(() =>
    onChosen(
      command.processedArgs.flat().filter((arg): arg is string => arg !== undefined),
      // Commander gives an option to the parent command if both have it.
      { ...(parent !== program && parent.opts()), ...command.opts() },
    ),
  );
}

/** The summaries of the first words that are not commands themselves. */
export const GROUP_SUMMARIES: Readonly<Record<string, string>> = {
  auth: 'generate bearer tokens',
  backup: 'save and verify backups',
  cert: 'create and inspect certificates',
  cluster: 'manage a local cluster',
  kubernetes: "commands for the servers' pods and the Helm chart's Jobs",
};

function groupOf(program: Command, groups: Map<string, Command>, name: string): Command {
  const known = groups.get(name);
  if (known) return known;
  const group = program
    .command(name)
    .summary(GROUP_SUMMARIES[name] ?? '')
    .copyInheritedSettings(program)
    .allowExcessArguments(false);
  groups.set(name, group);
  return group;
}

function createProgram({ where, version, colors, shellByDefault = true }: ParseOptions): Command {
  const program = new Command('zkl');
  program
    .description('The zkl command line. Without a command, it opens an interactive shell.')
    .helpCommand(false)
    .exitOverride()
    .showSuggestionAfterError(true)
    .allowExcessArguments(false)
    .option('--json', 'print each result as one line of JSON')
    .addOption(new Option('--server <id>', 'send requests to this server only').argParser(parsers.serverId))
    .addOption(
      new Option('--timeout <ms>', 'timeout of each request (default: 10000)').argParser(
        parsers.integerIn('--timeout', 1, 3_600_000),
      ),
    )
    .addHelpText('after', () => exitCodes(createStyle(colors).strong));
  if (where === 'shell') return program;
  program
    .version(version, '-V, --version', 'print the version')
    .option(
      '--endpoints <list>',
      'servers, as host:port,host:port or a connection string (default: the nearest local cluster, or else 127.0.0.1:7001) (env: ZKL_ENDPOINTS)',
    )
    .option('--data-dir, --folder <path>', 'directory of the local cluster (default: the nearest .zkl)');
  for (const { flag, variable, summary } of ACCESS_FILES)
    program.option(`${flag} <path>`, `${summary} (env: ${variable})`);
  if (shellByDefault) program.allowExcessArguments(true).action(() => undefined);
  return program;
}

/** The options that every command takes, for completion. */
export function globalOptions(where: ParseOptions['where']): OptionSpec[] {
  const types = new Map<string | undefined, ValueType>([
    ['--server', 'server'],
    ['--folder', 'directory'],
    ...ACCESS_FILES.map(({ flag }) => [flag, 'file'] as const),
  ]);
  const { options } = createProgram({ where, version: '0', colors: false });
  return [
    ...options.map(({ flags, description, long }) => ({
      flags,
      summary: description,
      type: types.get(long) ?? 'text',
    })),
    { flags: '-h, --help', summary: 'explain the command' },
  ];
}

function exitCodes(strong: (text: string) => string): string {
  return [
    '',
    strong('Exit codes:'),
    '  0    success',
    '  1    failed; no write was applied',
    '  2    usage error; nothing was applied',
    '  3    failed or interrupted; a write may or may not have been applied',
    '  4    apply --check or import --check found differences, or undo has left some znodes out',
    '  130  interrupted; no write was applied',
    '',
    'With a command, lock, elect and watch may exit with its code, and it may have run in part.',
  ].join('\n');
}
