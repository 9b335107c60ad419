import { Option, type Command } from 'commander';
import { describeOptions, type OptionDescription } from '../options/describe-options.js';
import { loadOptions, type LoadedOptions } from '../options/load-options.js';
import { optionWarnings } from '../options/option-warnings.js';

const PLACEHOLDERS = {
  integer: '<number>',
  boolean: '[true|false]',
  text: '<text>',
  choice: '<choice>',
  list: '<list>',
  members: '<members>',
} as const satisfies Record<OptionDescription['kind'], string>;

/** Adds `--config` and one flag for each server option. */
export function addOptionFlags(command: Command): Command {
  command.option('-c, --config <file>', 'YAML or JSON configuration file. ZKL_CONFIG');
  for (const option of describeOptions()) {
    const help = `${option.doc} Allowed: ${option.allowed}. Default: ${option.fallback}. ${option.environment}`;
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
    if (value !== undefined) flags.set(option.key, flagValue(option, value));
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
  const { options, unknownVariables, emptyFile } = loaded;
  for (const variable of unknownVariables) printWarning(`${variable} in the environment is not an option`);
  if (emptyFile !== undefined) printWarning(`the configuration file ${emptyFile} contains no options`);
  for (const { key, warning } of optionWarnings(options)) printWarning(`${key}: ${warning}`);
  return loaded;
}

/** Prints a warning to standard error. */
export function printWarning(message = ''): void {
  console.error(`warning: ${message}`);
}

/**
 * Commander gives `true` for a bare `--metrics`, but a string for `--metrics false`. Lowercase that
 * string, which `loadOptions` converts to a boolean.
 */
function flagValue(option: OptionDescription, value: string | boolean): string | boolean {
  return option.kind === 'boolean' && typeof value === 'string' ? value.toLowerCase() : value;
}

function attributeName(option: OptionDescription): string {
  return new Option(option.flag).attributeName();
}
