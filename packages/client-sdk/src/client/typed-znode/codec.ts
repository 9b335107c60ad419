import type { DataInput } from '../../base/api/call-options.ts';
import { decodeText } from '../../engine/codec/znode-data.ts';
import { makeError } from '../../base/api/zkl-error.ts';
import { badArguments, describeValue } from '../../base/options/validate.ts';
import { isThenable } from '../../base/promises/is-thenable.ts';
import { draftJson } from './json-draft.ts';
import { rewriteJson, type Edit } from './json-rewrite.ts';
import { jsonText, stringify } from './json-text.ts';
import { wholeMessageOf } from '../../base/redaction/error-text.ts';

/** Converts between values of one type and the data of a znode. */
export interface Codec<T> {
  /**
   * Encodes a value. An exception is reported as `INVALID_VALUE`. If it returns a promise, later
   * calls can overtake the write.
   */
  readonly encode: (value: T) => DataInput | Promise<DataInput>;
  /**
   * Decodes a znode's data, which is null if the znode has none. An exception is reported as
   * `INVALID_VALUE`.
   */
  readonly decode: (data: Uint8Array | null) => T | Promise<T>;
}

/**
 * A validator that implements version 1 of Standard Schema (https://standardschema.dev), as the
 * schemas of Zod, Valibot and ArkType do.
 */
export interface StandardSchema<T = unknown> {
  readonly '~standard': {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => StandardResult<T> | Promise<StandardResult<T>>;
    readonly types?: { readonly input: unknown; readonly output: T } | undefined;
  };
}

/** What a {@link StandardSchema} returns: its output, or what is wrong with the input. */
export type StandardResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** The key of a JSON codec's {@link Rewrite}. All copies of this package share it. */
const REWRITE = Symbol.for('@zkl/client-sdk/rewrite');
type Rewrite = (edit: Edit) => Promise<string>;

export const CANNOT_ENCODE = 'The value cannot be encoded';

/** Stores text as UTF-8. Null data is read as `''`. */
export const textCodec: Codec<string> = { encode: (value) => value, decode: decodeText };

/** Stores bytes unchanged. Null data is read as an empty array. */
export const bytesCodec: Codec<Uint8Array> = { encode: (value) => value, decode: (data) => data ?? new Uint8Array(0) };

/**
 * Stores values as JSON in UTF-8, without indentation. It also reads UTF-8 and UTF-16 with a
 * byte-order mark. A promise in a value is refused with `INVALID_VALUE`. So is a `Set` or `Map`,
 * unless the schema strips it or derives its elements again.
 *
 * @param schema - Validates values on write and on read. A written value is stored as given. A read
 *   returns the schema's output, with its defaults and transformations applied (such as a string to
 *   a date), so edit a value with {@link TypedNode.update}. Default: no validation.
 */
export function jsonCodec<T>(schema?: StandardSchema<T>): Codec<T> {
  const read = async (text: string): Promise<T> => {
    const value: unknown = JSON.parse(text);
    if (schema === undefined) return value as T;
    return outputOf(await schema['~standard'].validate(value));
  };
  const codec: Codec<T> = {
    // Synchronous if possible, because only then does a write keep its place among later calls.
    encode: (value) => {
      if (schema === undefined) return stringify(value);
      const { text, probes, check } = draftJson(value);
      if (probes.length > 0)
        return Promise.all(probes.map((probe) => read(probe).catch(() => undefined)))
          .then(check)
          .then(() => text);
      const result = schema['~standard'].validate(JSON.parse(text));
      if (isThenable(result))
        return Promise.resolve(result)
          .then(outputOf)
          .then(() => text);
      outputOf(result as StandardResult<T>);
      return text;
    },
    decode: async (data) => read(jsonText(data)),
  };
  // Not enumerable, so that `{ ...jsonCodec(), encode }` always uses its own `encode`.
  return Object.defineProperty(codec, REWRITE, {
    value: (edit: Edit) => rewriteJson(read, schema !== undefined, edit),
  });
}

/** @throws TypeError if the schema has found the input invalid. */
function outputOf<T>(result: StandardResult<T>): T {
  if (result.issues === undefined) return result.value;
  const problems = result.issues.map(({ message, path = [] }) => {
    const field = Array.from(path, (step) => String(typeof step === 'object' ? step.key : step)).join('.');
    return field === '' ? message : `${field}: ${message}`;
  });
  throw new TypeError(problems.join('; '));
}

/** Whether {@link encodeEdit} makes use of the stored data. */
export function keepsFields<T>(codec: Codec<T>): codec is Codec<T> & { readonly [REWRITE]: Rewrite } {
  return REWRITE in codec;
}

/**
 * Encodes a value that was derived from stored data. JSON keeps what the caller has not changed.
 *
 * @throws {@link ZklError} `INVALID_VALUE`
 */
export function encodeEdit<T>(path: string, codec: Codec<T>, edit: Edit & { readonly value: T }): Promise<DataInput> {
  return convert(path, CANNOT_ENCODE, () => (keepsFields(codec) ? codec[REWRITE](edit) : codec.encode(edit.value)));
}

/**
 * Returns a codec unchanged, and wraps a schema in a JSON codec.
 *
 * @throws {@link BadArgumentsError} if the argument is neither.
 */
export function toCodec<T>(given: Codec<T> | StandardSchema<T>): Codec<T> {
  // A schema may be a function.
  const { '~standard': standard, encode, decode } = Object(given) as Partial<Codec<T> & StandardSchema<T>>;
  if (standard !== undefined) return jsonCodec(given as StandardSchema<T>);
  if (typeof encode === 'function' && typeof decode === 'function') return given as Codec<T>;
  throw badArguments(`Invalid codec: ${describeValue(given)}`, 'Pass a codec, such as jsonCodec(), or a schema');
}

/** Runs a codec's `encode` or `decode`. @throws {@link ZklError} `INVALID_VALUE` if that throws. */
export async function convert<R>(path: string, what: string, step: () => R | Promise<R>): Promise<R> {
  try {
    return await step();
  } catch (cause) {
    throw invalidValue(path, what, cause);
  }
}

export function invalidValue(path: string, what: string, cause: unknown): Error {
  return makeError({
    code: 'INVALID_VALUE',
    message: `${what}: ${wholeMessageOf(cause)}`,
    outcome: 'rejected',
    path,
    cause,
  });
}
