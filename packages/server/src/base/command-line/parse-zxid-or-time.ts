/** Reads zxids, fencing tokens and times, for every command that takes one. */
import { readTime, type Refusal } from './parse-time.ts';

/**
 * A point in a cluster's past. With `mayBeClock`, the text was such as `9:30`: the caller must
 * refuse it with {@link clockProblem}, unless it knows that this write exists.
 */
export type ZxidOrTime = { readonly zxid: bigint; readonly mayBeClock?: true } | { readonly timeMs: number };

const FORMS =
  'give a time with its zone (2026-03-14T09:30:00Z), a time ago ("10m ago"), or a zxid (0x100000002, or epoch:counter)';
const LENGTH_MAX = 300;
const CLOCK = /^(?:[01]?\d|2[0-3]):[0-5]\d$/;
/** zkl prints a zxid with its epoch and counter, or without them. */
const HEX = /^0x([\da-f]{1,40})(?: \(\d+:\d+\))?$/i;
/** The name of a backup, of a log file of `backup follow`, or of a snapshot. */
const FILE_NAME = /-([\da-f]{16})\.zkl[bw]?$/;
/** Few epochs have this many writes, whereas the low 32 bits of any other number are random. */
const USUAL_COUNTER_MAX = 2n ** 26n;
/** A smaller number is not taken for a Unix time. */
const UNIX_MS_MIN = Date.UTC(2020, 0);
const DAY_MS = 86_400_000;

/** Reads a zxid or a fencing token, which is one. Returns undefined if the text is neither. */
export function readZxid(text: string): bigint | undefined {
  const hex = (HEX.exec(text) ?? FILE_NAME.exec(text))?.[1];
  if (hex !== undefined) return BigInt(`0x${hex}`);
  // zkl prints no decimal number with a leading zero, but pads hexadecimal ones with them.
  return /^[1-9]\d{0,39}$/.test(text) ? BigInt(text) : fromPair(text);
}

/** Reads a zxid or a time that is not in the future. */
export function parseZxidOrTime(given: string | Date | bigint, nowMs: number): ZxidOrTime | Refusal {
  const text = typeof given === 'string' && given.length <= LENGTH_MAX ? given.trim().replace(/\s+/g, ' ') : '';
  const value = typeof given === 'string' ? fromText(text, nowMs) : given;
  if (typeof value === 'bigint' && value >= 0n && value < 2n ** 64n)
    return CLOCK.test(text) ? { zxid: value, mayBeClock: true } : { zxid: value };
  if (!(value instanceof Date))
    return typeof given === 'string' && typeof value === 'object' ? value : { problem: FORMS };
  const timeMs = value.getTime();
  if (!(timeMs > nowMs)) return timeMs >= 0 ? { timeMs } : { problem: FORMS };
  const times = `${value.toISOString()} is in the future, since it is ${new Date(nowMs).toISOString()} now`;
  return { problem: `${times}: Z means UTC, so give a local time its offset (+01:00)` };
}

/** Like {@link parseZxidOrTime}, for a flag that takes only a zxid. Undefined for anything else. */
export function readZxidMoment(given: string, nowMs: number): Extract<ZxidOrTime, { zxid: bigint }> | undefined {
  // It could be a Unix time too, but is then far beyond the last write, which the caller checks.
  if (/^[1-9]\d{12}$/.test(given) && isUsual(BigInt(given))) return { zxid: BigInt(given) };
  const read = parseZxidOrTime(given, nowMs);
  return 'zxid' in read ? read : undefined;
}

/** Why a text such as `9:30` is refused. */
export function clockProblem(zxid: bigint): string {
  const time = 'give a time with its zone and date (2026-03-14T09:30Z)';
  return `it could be a time of day or a zxid: ${time}, or write ${toHex(zxid)} for the zxid`;
}

function fromText(text: string, nowMs: number): Date | bigint | Refusal | undefined {
  const unixMs = /^\d{10}(?:\.\d{1,9})?$/.test(text) ? Math.floor(Number(text) * 1_000) : Number(/^\d{13}$/.exec(text));
  if (unixMs >= UNIX_MS_MIN && unixMs <= nowMs + DAY_MS) {
    if (!/^\d{13}$/.test(text) || !isUsual(BigInt(text))) return new Date(unixMs);
    const both = `${new Date(unixMs).toISOString()} or ${toHex(BigInt(text))}`;
    return { problem: `it could be a Unix time or a zxid: write ${both}` };
  }
  // zkl prints neither an epoch nor a counter with a leading zero.
  const zxid = CLOCK.test(text) && /\b0\d/.test(text) ? undefined : readZxid(text);
  // Only an imported tree has writes in epoch 0, so a small decimal number is a mistake.
  if (zxid !== undefined) return zxid < 2n ** 32n && /^\d+$/.test(text) ? undefined : zxid;
  const time = readTime(text, nowMs);
  return typeof time === 'number' ? new Date(time) : time;
}

function fromPair(text: string): bigint | undefined {
  const [, epoch, counter = ''] = /^(\d{1,10}):(\d{1,10})$/.exec(text) ?? [];
  if (epoch === undefined || Math.max(Number(epoch), Number(counter)) >= 2 ** 32) return undefined;
  return (BigInt(epoch) << 32n) | BigInt(counter);
}

function isUsual(zxid: bigint): boolean {
  return zxid >= 2n ** 32n && BigInt.asUintN(32, zxid) < USUAL_COUNTER_MAX;
}

function toHex(zxid: bigint): string {
  return `0x${zxid.toString(16)}`;
}
