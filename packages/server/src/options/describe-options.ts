import { z } from 'zod';
import { resolvedKey } from './aliases.ts';
import { optionsSchema } from './define-options.ts';
import { optionMeta, type OptionKind } from './option-kinds.ts';

/** Describes one option for the help text, the reference page and error messages. */
export interface OptionDescription {
  /** The name in a configuration file and in code, such as `limits.valueBytesMax`. */
  readonly key: string;
  /** The command-line flag, such as `--limits-value-bytes-max`. */
  readonly flag: string;
  /**
   * The environment variable, such as `ZKL_LIMITS_VALUE_BYTES_MAX`. If the option has an alias, it
   * is the variable that every release reads.
   */
  readonly environment: string;
  readonly kind: OptionKind;
  readonly allowed: string;
  /** The default value, as text for display. */
  readonly fallback: string;
  readonly doc: string;
  readonly secret: boolean;
}

/** Describes all options, in the order of the schema. An alias has an entry of its own. */
export function describeOptions(): readonly OptionDescription[] {
  return describeShape(optionsSchema.shape, '');
}

/** The variable that is named like this key. Each name of an option has its own. */
export function variableOf(key: string): string {
  return `ZKL_${kebabCase(key).replaceAll('-', '_').toUpperCase()}`;
}

function describeShape(shape: Readonly<Record<string, z.core.$ZodType>>, prefix: string): OptionDescription[] {
  return Object.entries(shape).flatMap(([name, schema]) => {
    const key = `${prefix}${name}`;
    if (schema instanceof z.ZodPrefault && schema.def.innerType instanceof z.ZodObject) {
      return describeShape(schema.def.innerType.shape, `${key}.`);
    }
    return [describe(key, schema)];
  });
}

function kebabCase(key: string): string {
  return key.replaceAll('.', '-').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

function describe(key: string, schema: z.core.$ZodType): OptionDescription {
  const meta = optionMeta.get(schema);
  if (meta === undefined) throw new Error(`the option ${key} has no description in the schema`);
  return {
    key,
    flag: `--${kebabCase(key)}`,
    environment: variableOf(resolvedKey(key)),
    kind: meta.kind,
    allowed: meta.allowed,
    fallback: meta.fallback ?? fallbackOf(schema),
    doc: meta.doc,
    secret: meta.secret ?? false,
  };
}

function fallbackOf(schema: z.core.$ZodType): string {
  const value: unknown = schema instanceof z.ZodDefault ? schema.def.defaultValue : undefined;
  return Array.isArray(value) ? value.join(',') || 'none' : String(value);
}
