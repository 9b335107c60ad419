import { checkAliases, resolvedKey } from './aliases.ts';
import type { ServerOptionsInput } from './define-options.ts';
import { describeOptions, variableOf } from './describe-options.ts';
import { checkVariables, optionVariable, pathVariable, POLICY_VARIABLE, type Environment } from './environment.ts';
import { OptionError } from './option-error.ts';
import { fromText } from './option-text.ts';
import { readOptionsFile } from './options-file.ts';
import { resolveOptions, type OptionOrigins, type ServerOptions } from './resolve-options.ts';

/**
 * The sources of options. A flag overrides an environment variable, which overrides the file, which
 * overrides the default. This also holds when the sources use different aliases of an option.
 */
export interface OptionSources {
  /** Flag values by option key, such as `'limits.valueBytesMax' => '1024'`. */
  readonly flags: ReadonlyMap<string, string | boolean>;
  readonly environment: Environment;
  /** Path of a YAML or JSON configuration file. If undefined, ZKL_CONFIG is used. */
  readonly file: string | undefined;
}

/** The resolved options, and the source of each option that was set explicitly. */
export interface LoadedOptions {
  readonly options: ServerOptions;
  readonly origins: OptionOrigins;
  /** Environment variables that start with `ZKL_`, but resemble no option. */
  readonly unknownVariables: readonly string[];
}

const POLICY_KEY = 'auth.policyFile';

interface Given {
  readonly value: unknown;
  readonly origin: string;
}

/**
 * Reads, merges and validates the options from flags, environment and file. Throws an OptionError
 * that names the key, the value, the allowed values and the source of each invalid option.
 */
export function loadOptions(sources: OptionSources): LoadedOptions {
  const { environment, flags } = sources;
  const unknownVariables = checkVariables(environment);
  const file = sources.file ?? pathVariable('config', 'ZKL_CONFIG', environment);
  const entries = file === undefined ? [] : readOptionsFile(file);
  const fromFile = new Map<string, Given>(entries.map(([key, value]) => [key, { value, origin: file ?? '' }]));
  const fromEnvironment = new Map<string, Given>();
  const fromFlags = new Map<string, Given>();
  const flagged = new Set([...flags.keys()].map(resolvedKey));
  for (const option of describeOptions()) {
    const variable = flagged.has(resolvedKey(option.key)) ? undefined : optionVariable(option, environment);
    const flag = flags.get(option.key);
    if (flag !== undefined) fromFlags.set(option.key, { value: fromText(option, flag), origin: option.flag });
    if (variable !== undefined)
      fromEnvironment.set(option.key, { value: fromText(option, variable), origin: variableOf(option.key) });
  }
  // The container image sets ZKL_DATA_FOLDER, so the two variables must not conflict.
  if (fromEnvironment.has('dataDir')) fromEnvironment.delete('dataFolder');
  const given = mergeSources([fromFile, fromEnvironment, fromFlags]);
  if (!flagged.has(POLICY_KEY)) addPolicyVariable(given, environment);
  const options = resolveOptions(nest(given), originsOf(given));
  if (!given.has('members') && options.join.length === 0) checkEmptyMembers(environment);
  const origins = new Map([...given].map(([key, { origin }]) => [resolvedKey(key), origin]));
  return { options, origins, unknownVariables };
}

/** A template that fails to fill in the members would make each server a cluster of its own. */
function checkEmptyMembers(environment: Environment): void {
  const [key, origin] = ['members', variableOf('members')];
  if (environment[origin]?.trim() !== '') return;
  const problem =
    'the list is empty, so this server would form a cluster of its own. List the servers as 1=host:port,2=host:port,... For a single server, remove the variable';
  throw new OptionError([{ key, value: '""', problem, allowed: undefined, origin }]);
}

/** The variable must not replace the policy that a server has used. */
function addPolicyVariable(given: Map<string, Given>, environment: Environment): void {
  const value = pathVariable(POLICY_KEY, POLICY_VARIABLE, environment);
  if (value === undefined) return;
  const other = given.get(POLICY_KEY);
  if (other === undefined) given.set(POLICY_KEY, { value, origin: POLICY_VARIABLE });
  else if (other.value !== value) {
    const problem = `conflicts with ${JSON.stringify(other.value)} (from ${other.origin}): set only one of the two`;
    throw new OptionError([
      { key: POLICY_KEY, value: JSON.stringify(value), problem, allowed: undefined, origin: POLICY_VARIABLE },
    ]);
  }
}

/** A later source overrides an earlier one, whichever name of an option each of them uses. */
function mergeSources(sources: readonly ReadonlyMap<string, Given>[]): Map<string, Given> {
  const merged = new Map<string, [string, Given]>();
  for (const source of sources) {
    checkAliases(Object.fromEntries([...source].map(([key, { value }]) => [key, value])), originsOf(source));
    for (const entry of source) merged.set(resolvedKey(entry[0]), entry);
  }
  return new Map(merged.values());
}

function originsOf(given: ReadonlyMap<string, Given>): OptionOrigins {
  return new Map([...given].map(([key, { origin }]) => [key, origin]));
}

/**
 * Turns dotted keys into nested objects: `limits.valueBytesMax` becomes `{ limits: { valueBytesMax
 * } }`.
 */
function nest(given: ReadonlyMap<string, Given>): ServerOptionsInput {
  const root = Object.create(null) as Record<string, unknown>;
  for (const [key, { value }] of given) {
    const at = key.indexOf('.');
    if (at < 0) {
      root[key] = value;
      continue;
    }
    // Groups have no prototype, so that a key such as `__proto__` is an ordinary key. If the file
    // has a scalar in place of a group (`limits: 5`), it is kept for the schema to report.
    const group: unknown = (root[key.slice(0, at)] ??= Object.create(null));
    if (typeof group === 'object' && group !== null) {
      (group as Record<string, unknown>)[key.slice(at + 1)] = value;
    }
  }
  return { ...root };
}
