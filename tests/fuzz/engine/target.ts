import type * as fc from 'fast-check';

/**
 * A decoder, or a chain of decoders, that untrusted bytes can reach.
 *
 * `run` passes the input to the decoder and returns a label for the outcome, such as `ok` or the
 * code of a typed error. It throws if it finds a bug: an untyped error, a value that does not
 * survive a round trip, or data that was never written.
 */
export interface FuzzTarget {
  /** The target's name in kebab-case, which also selects it on the command line. */
  readonly name: string;
  /**
   * The decoders' source files, relative to the repository's root. `decoders.ci.test.ts` checks
   * that every decoder is covered.
   */
  readonly covers: readonly string[];
  /** Generates valid inputs, which the fuzzer then mutates. */
  readonly valid: fc.Arbitrary<Uint8Array>;
  /**
   * Repairs checksums and lengths, so that mutations get past those checks. Applied to half of the
   * inputs.
   */
  readonly seal?: ((input: Uint8Array) => Uint8Array) | undefined;
  readonly run: (input: Uint8Array) => string | Promise<string>;
  /** Longer inputs are truncated to this size. Default 64 KiB. */
  readonly inputBytesMax?: number | undefined;
  /**
   * The number of inputs in the short run that is part of the tests. Default 600; slow targets use
   * fewer.
   */
  readonly runs?: number | undefined;
  /** The time limit for one input, in milliseconds, plus 2 µs per byte. Default 100. */
  readonly timeMsMax?: number | undefined;
  /** Disables the memory check, because a server runs in the same process. Default false. */
  readonly sharesProcess?: boolean | undefined;
  /** Closes anything that `run` keeps open, such as a server. */
  readonly close?: (() => Promise<void>) | undefined;
}

/** A bug that a fuzz target has detected. */
export class FuzzFinding extends Error {
  override readonly name = 'FuzzFinding';
}

/** Throws a FuzzFinding unless the condition holds. */
export function must(holds: boolean, what: string): asserts holds {
  if (!holds) throw new FuzzFinding(what);
}

/** Decodes an input as UTF-8 or, if that fails, as UTF-16, which may contain lone surrogates. */
export function textOf(input: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(input);
  } catch {
    return Buffer.from(input.buffer, input.byteOffset, input.byteLength).toString('utf16le');
  }
}

/** Whether a string has no lone surrogates. */
export function isText(text: string): boolean {
  return !/\p{Cs}/u.test(text);
}

/** Encodes a string as an input that `textOf` decodes. */
export function bytesOfText(text: string): Uint8Array {
  return isText(text) ? new Uint8Array(Buffer.from(text, 'utf8')) : new Uint8Array(Buffer.from(text, 'utf16le'));
}

/** Returns the code of an error of the given class, and rethrows any other error. */
export function codeOf(error: unknown, kind: new (...args: never[]) => Error): string {
  if (!(error instanceof kind)) throw error;
  const { code } = error as { code?: unknown };
  return typeof code === 'string' ? code : kind.name;
}
