import { isZklError, type NodeClientOptions } from '@zkl/client-sdk';
import { parseEndpoints } from '@zkl/client-sdk/internal/tools';
import { readZxidMoment } from '@zkl/server/internal/command-line';
import { UsageError } from '../../output/explain-error.ts';

/** Returns a parser for an integer in `min .. max`. The parser throws UsageError. */
export function integerIn(name: string, min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^-?\d+$/.test(text) && value >= min && value <= max) return value;
    throw new UsageError(`${name} must be an integer from ${min} to ${max}, not "${text}"`, 'See `help`.');
  };
}

export const serverId = integerIn('a server id', 1, 65_535);

/** @throws UsageError */
export function consistency(text: string): 'linearizable' | 'local' {
  if (text === 'linearizable' || text === 'local') return text;
  throw new UsageError(
    `"${text}" is not a consistency level`,
    'Use linearizable (sees every acknowledged write; the default) or local (fast, may be stale).',
  );
}

/** A zxid that a user has typed. `mayBeClock` marks a text such as `9:30`. */
export interface TypedZxid {
  readonly zxid: bigint;
  readonly mayBeClock?: true;
}

/**
 * Parses a zxid as this program prints it: `0x100000002`, or `1:2` (epoch:counter). A command that
 * reads or watches from there must pass it to `requirePastZxid`.
 *
 * @throws UsageError
 */
export function typedZxid(text: string): TypedZxid {
  const read = readZxidMoment(text, Date.now());
  if (read !== undefined) return read;
  throw new UsageError(
    `"${text}" is not a zxid`,
    "Use the format that zkl prints: 0x100000002, or 1:2 for epoch:counter. For a time, see `history <path> --since '10m ago'`.",
  );
}

/** Like {@link typedZxid}, for a condition, which fails by itself if the zxid is wrong. */
export function zxid(text: string): bigint {
  return typedZxid(text).zxid;
}

/** The units of a duration, smallest first. */
export const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/**
 * Returns a parser that converts a duration (`500ms`, `1.5s`, `10m`, `2h`, `7d`) to milliseconds,
 * in `minMs .. maxMs`. Zero needs no unit. The parser throws UsageError.
 */
export function duration(name: string, maxMs: number, minMs = 1): (text: string) => number {
  return (text) => {
    const [, number, unit = ''] = /^(\d{1,15}(?:\.\d{1,3})?)(ms|s|m|h|d)$/.exec(text === '0' ? '0ms' : text) ?? [];
    const ms = number === undefined ? Number.NaN : Number(number) * (unitMs[unit] ?? Number.NaN);
    if (Number.isSafeInteger(ms) && ms >= minMs && ms <= maxMs) return ms;
    const hint = 'Use a number with a unit: 500ms, 10s, 5m, 2h, 7d.';
    throw new UsageError(`${name} must be a duration from ${minMs}ms to ${maxMs}ms, not "${text}"`, hint);
  };
}

/** The flags and the parser of an option, to be spread into its `OptionSpec`. */
interface NumberFlag<Flags> {
  readonly flags: Flags;
  readonly parse: (text: string) => number;
}

const longNameOf = (flags: string): string => /--[\w-]+/.exec(flags)![0];

/** An option that takes an integer: see {@link integerIn}. */
export function integerFlag<Flags extends string>(flags: Flags, min: number, max: number): NumberFlag<Flags> {
  return { flags, parse: integerIn(longNameOf(flags), min, max) };
}

/** An option that takes a duration: see {@link duration}. */
export function durationFlag<Flags extends string>(flags: Flags, maxMs: number, minMs?: number): NumberFlag<Flags> {
  return { flags, parse: duration(longNameOf(flags), maxMs, minMs) };
}

/** Returns a parser that converts a size (`500`, `100k`, `1.5MiB`) to bytes, or throws. */
export function byteSize(name: string): (text: string) => number {
  return (text) => {
    const [, number, unit = ''] = /^(\d{1,15}(?:\.\d{1,3})?) ?(?:([kmg])i?)?b?$/i.exec(text) ?? [];
    if (number !== undefined) return Number(number) * 1024 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase());
    throw new UsageError(`${name} must be a size, not "${text}"`, 'Use bytes, or a unit of 1,024: 500, 100k, 1M.');
  };
}

/** Parses a session timeout, up to the client's maximum. The server may grant a shorter one. */
export const sessionTimeout = duration('--session-timeout', 86_400_000);

/** Parses `--endpoints` as the SDK parses `ZKL_ENDPOINTS`. @throws UsageError */
export function endpoints(text: string): NodeClientOptions {
  try {
    return parseEndpoints(text) as NodeClientOptions;
  } catch (error) {
    if (!isZklError(error)) throw error;
    throw new UsageError(error.message.replace(`${error.code}: `, ''), 'Correct --endpoints or ZKL_ENDPOINTS.');
  }
}

/**
 * Converts a pattern of the shell, such as `*.json`. `*` and `?` match no slash.
 *
 * @throws UsageError
 */
export function glob(name: string, pattern: string): RegExp {
  const source = pattern.replace(
    /\*+|\?|\[([!^]?)([^\]]+)\]|\\?([^])/g,
    (match, not: string, set?: string, literal?: string) => {
      if (literal !== undefined) return RegExp.escape(literal);
      if (set !== undefined) return `[${not && '^'}${set.replaceAll('\\', '\\\\')}]`;
      return match === '?' ? '[^/]' : match === '*' ? '[^/]*' : '.*';
    },
  );
  try {
    return new RegExp(`^${source}$`, 's');
  } catch {
    throw new UsageError(`${name} has an invalid range: "${pattern}"`, 'For example: "*.json" or "job-[0-9]*".');
  }
}
