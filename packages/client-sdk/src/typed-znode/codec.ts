import type { DataInput } from '../api/call-options.js';
import { decodeText } from '../codec/data.js';
import { makeError } from '../api/zkl-error.js';
import { badArguments, show } from '../options/validate.js';

/** How values of one type are stored in the data of a znode. */
export interface Codec<T> {
  /** Makes data of a value. What it throws becomes `INVALID_VALUE`. */
  readonly encode: (value: T) => DataInput | Promise<DataInput>;
  /**
   * Makes a value of data; null means that there is no data. What it throws becomes
   * `INVALID_VALUE`.
   */
  readonly decode: (data: Uint8Array | null) => T | Promise<T>;
}

/**
 * A validator of the Standard Schema (https://standardschema.dev), version 1, such as those of Zod,
 * Valibot and ArkType.
 */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => StandardResult<T> | Promise<StandardResult<T>>;
    readonly types?: { readonly input: unknown; readonly output: T } | undefined;
  };
}

type StandardResult<T> =
  { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly { readonly message: string }[] };

/** Text as UTF-8. Null data is `''`. */
export const textCodec: Codec<string> = { encode: (value) => value, decode: decodeText };

/** Bytes as they are. Null data is an empty array. */
export const bytesCodec: Codec<Uint8Array> = { encode: (value) => value, decode: (data) => data ?? new Uint8Array(0) };

/**
 * JSON in UTF-8.
 *
 * @param schema - Checks values. A written value is stored as it was given. A read value is what
 *   the schema makes of it: defaults are filled in, text becomes a date. Default: nothing is
 *   checked.
 */
export function jsonCodec<T>(schema?: StandardSchema<T>): Codec<T> {
  const read = async (value: unknown): Promise<T> => {
    if (schema === undefined) return value as T;
    const result = await schema['~standard'].validate(value);
    if (result.issues === undefined) return result.value;
    throw new TypeError(result.issues.map(({ message }) => message).join('; '));
  };
  return {
    encode: async (value) => {
      const text = JSON.stringify(value) as string | undefined;
      if (text === undefined) throw new TypeError('The value has no JSON representation');
      if (schema !== undefined) await read(JSON.parse(text));
      return text;
    },
    decode: (data) => read(JSON.parse(decodeText(data))),
  };
}

/** A codec, or the JSON codec of a schema. @throws {@link BadArgumentsError} when it is neither. */
export function toCodec<T>(given: Codec<T> | StandardSchema<T>): Codec<T> {
  // A schema may be a function.
  const { '~standard': standard, encode, decode } = Object(given) as Partial<Codec<T> & StandardSchema<T>>;
  if (standard !== undefined) return jsonCodec(given as StandardSchema<T>);
  if (typeof encode === 'function' && typeof decode === 'function') return given as Codec<T>;
  throw badArguments(`Invalid codec: ${show(given)}`, 'Pass a codec, such as jsonCodec(), or a schema');
}

/** Runs a step of a codec. @throws {@link ZklError} `INVALID_VALUE` */
export async function convert<R>(path: string, what: string, step: () => R | Promise<R>): Promise<R> {
  try {
    return await step();
  } catch (cause) {
    const why = cause instanceof Error ? cause.message : String(cause);
    throw makeError({ code: 'INVALID_VALUE', message: `${what}: ${why}`, outcome: 'rejected', path, cause });
  }
}
