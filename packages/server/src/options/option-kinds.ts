import { z } from 'zod';

/** Determines how an option's value is parsed from a flag or an environment variable. */
export type OptionKind = 'integer' | 'boolean' | 'text' | 'choice' | 'list' | 'members';

/**
 * The documentation of an option. The reference page, `--help` and validation errors are generated
 * from it.
 */
export interface OptionMeta {
  readonly kind: OptionKind;
  /** A description of the allowed values. */
  readonly allowed: string;
  readonly doc: string;
  /** A description of the default, if the default is not a constant. */
  readonly fallback?: string;
  /** If true, the value is masked in all output. */
  readonly secret?: boolean;
}

/**
 * Maps each option's schema to its documentation. Filled when `define-options.ts` is loaded, and
 * read-only afterwards.
 */
export const optionMeta = z.registry<OptionMeta>();

function described<T extends z.ZodType>(schema: T, meta: OptionMeta): T {
  optionMeta.add(schema, meta);
  return schema;
}

// `toLocaleString` would load locale data at every start.
const grouped = (value: number): string => String(value).replace(/\B(?=(?:\d{3})+$)/g, ',');

/** An integer option in `min .. max`. */
export const integer = (min: number, max: number, fallback: number, doc: string) =>
  described(z.int().min(min).max(max).default(fallback), {
    kind: 'integer',
    allowed: `an integer, ${grouped(min)} .. ${grouped(max)}`,
    doc,
  });

/** An integer option in `min .. max` that also accepts the keyword `word`. */
export const integerOr = <const W extends string>(word: W, min: number, max: number, fallback: number, doc: string) =>
  described(z.union([z.int().min(min).max(max), z.literal(word)]).default(fallback), {
    kind: 'integer',
    allowed: `an integer, ${grouped(min)} .. ${grouped(max)}, or ${word}`,
    doc,
  });

/** An integer option in `min .. max` that may be unset. `fallback` describes what applies then. */
export const optionalInteger = (min: number, max: number, fallback: string, doc: string) =>
  described(z.int().min(min).max(max).optional(), {
    kind: 'integer',
    allowed: `an integer, ${grouped(min)} .. ${grouped(max)}`,
    doc,
    fallback,
  });

export const boolean = (fallback: boolean, doc: string) =>
  described(z.boolean().default(fallback), { kind: 'boolean', allowed: 'true or false', doc });

/** A string option that must match `pattern`. */
export const text = (pattern: RegExp, allowed: string, fallback: string, doc: string) =>
  described(z.string().regex(pattern).default(fallback), { kind: 'text', allowed, doc });

/** A string option that may be unset, and otherwise must match `pattern`. */
export const optionalText = (pattern: RegExp, allowed: string, fallback: string, doc: string, secret = false) =>
  described(z.string().regex(pattern).optional(), { kind: 'text', allowed, doc, fallback, secret });

export const choice = <const T extends readonly [string, ...string[]]>(values: T, fallback: T[number], doc: string) =>
  described(z.enum(values).default(fallback as never), { kind: 'choice', allowed: values.join(', '), doc });

/** An option that may be unset, and otherwise must be one of `values`. */
export const optionalChoice = <const T extends readonly [string, ...string[]]>(
  values: T,
  fallback: string,
  doc: string,
) => described(z.enum(values).optional(), { kind: 'choice', allowed: values.join(', '), doc, fallback });

/** An option with a list of up to 100 strings, each of which must match `pattern`. */
export const list = (pattern: RegExp, allowed: string, fallback: readonly string[], doc: string) =>
  described(
    z
      .array(z.string().regex(pattern))
      .max(100)
      .default([...fallback]),
    { kind: 'list', allowed, doc },
  );

/** An option with a custom parser. If `parse` throws, its message becomes the validation error. */
export const parsed = <I, O>(parse: (value: unknown) => O, meta: OptionMeta) =>
  described(
    z
      .custom<I>((value) => value !== undefined)
      .transform((value, context): O => {
        try {
          return parse(value);
        } catch (error) {
          context.addIssue({ code: 'custom', message: Error.isError(error) ? error.message : String(error) });
          return z.NEVER;
        }
      })
      .optional(),
    meta,
  );
