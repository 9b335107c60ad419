import { Option, type Command } from 'commander';
import { rewriteCommandHint } from '../base/command-line/rewrite-command-hints.ts';
import { describeOptions, variableOf, type OptionDescription } from '../options/describe-options.ts';
import { loadOptions, type LoadedOptions } from '../options/load-options.ts';
import { optionWarnings } from '../options/option-warnings.ts';

const PLACEHOLDERS = {
  integer: '<number>',
  boolean: '[true|false]',
  text: '<text>',
  choice: '<choice>',
  list: '<list>',
  members: '<members>',
} as const satisfies Record<OptionDescription['kind'], string>;

/** The flags that most deployments need, each with a shorter text than the reference has. */
const COMMON_FLAGS = [
  ['--data-dir <path>', 'where the server stores its log and snapshots'],
  ['--host <host>', 'the address to listen on (default: 127.0.0.1)'],
  ['--port <number>', 'the port for clients and servers (default: 7001)'],
  ['--server-id <number>', 'the id of this server in --members'],
  ['--members <list>', 'the initial servers, as 1=host:port,2=host:port,...'],
  ['--join <list>', 'join the running cluster at host:port,...'],
  ['--advertise <host:port>', 'where the other servers reach a server that joins'],
  ['--peer-secret-file <path>', 'the secret with which servers authenticate'],
  ['--config <file>', 'read the options from a YAML or JSON file'],
] as const;

/** The part of `zkl-server --help` that shows how to start a server. */
export function commonOptionsHelp(): string {
  return [
    '\nCommon options of a server:',
    ...COMMON_FLAGS.map(([flag, summary]) => `  ${flag.padEnd(25)}  ${summary}`),
    rewriteCommandHint('\nFor example: zkl-server --data-dir ./zkl-data'),
    rewriteCommandHint('`zkl-server run --help` lists all options, including TLS, the policy and limits.'),
  ].join('\n');
}

/** Adds `--config` and one flag for each server option. */
export function addOptionFlags(command: Command): Command {
  command.option('-c, --config <file>', 'YAML or JSON configuration file. ZKL_CONFIG');
  for (const option of describeOptions()) {
    const help = `${option.doc} Allowed: ${option.allowed}. Default: ${option.fallback}. ${variableOf(option.key)}`;
    command.addOption(new Option(`${option.flag} ${PLACEHOLDERS[option.kind]}`, help));
  }
  return command;
}

/**
 * Loads the options from the command's flags, the environment and the configuration file. Throws an
 * OptionError.
 */
export function loadProcessOptions(command: Command): LoadedOptions {
  const given = command.opts<Record<string, string | boolean | undefined>>();
  const flags = new Map<string, string | boolean>();
  for (const option of describeOptions()) {
    const value = given[attributeName(option)];
    if (value !== undefined) flags.set(option.key, value);
  }
  const { config } = given;
  return loadOptions({ flags, environment: process.env, file: typeof config === 'string' ? config : undefined });
}

/**
 * Like `loadProcessOptions`, for commands that start no server. The warnings about options that a
 * server would log at startup go to standard error.
 */
export function loadOptionsAndWarn(command: Command): LoadedOptions {
  const loaded = loadProcessOptions(command);
  const { options, unknownVariables } = loaded;
  for (const variable of unknownVariables) printWarning(`${variable} in the environment is not an option`);
  for (const { key, warning } of optionWarnings(options)) printWarning(`${key}: ${warning}`);
  return loaded;
}

/** Prints a warning to standard error. */
export function printWarning(message = ''): void {
  console.error(`warning: ${message}`);
}

function attributeName(option: OptionDescription): string {
  return new Option(option.flag).attributeName();
}
