import { OptionError } from './option-error.ts';

/**
 * Top-level options that have two names. Maps the documented name to the key in the resolved
 * options. The schema declares both, so each has a flag and a variable, and a validation error
 * shows the name that the user typed.
 */
const ALIASES: ReadonlyMap<string, string> = new Map([['dataDir', 'dataFolder']]);

type Values = Readonly<Record<string, unknown>>;

/** Returns the key under which the option `name` appears in the resolved options. */
export function resolvedKey(name: string): string {
  return ALIASES.get(name) ?? name;
}

/** Throws an OptionError if one source sets both names of an option to different values. */
export function checkAliases(source: Values, origins: ReadonlyMap<string, string>): void {
  for (const [key, otherKey] of ALIASES) {
    const [value, otherValue] = [source[key], source[otherKey]];
    if (value === undefined || otherValue === undefined || value === otherValue) continue;
    const from = origins.has(otherKey) ? ` (from ${origins.get(otherKey)})` : '';
    const problem = `conflicts with its alias ${otherKey} = ${JSON.stringify(otherValue)}${from}: set only one of the two`;
    throw new OptionError([
      { key, value: JSON.stringify(value), problem, allowed: undefined, origin: origins.get(key) },
    ]);
  }
}

/** Moves the value of each alias to its resolved key, where it replaces the default. */
export function mergeAliases<Options extends Values>(options: Options): Options {
  const merged: Record<string, unknown> = { ...options };
  for (const [alias, key] of ALIASES) {
    merged[key] = merged[alias] ?? merged[key];
    delete merged[alias];
  }
  return merged as Options;
}
