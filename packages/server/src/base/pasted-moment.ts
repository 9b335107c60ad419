/** Reads zxids, fencing tokens and times as people paste them, for every command that takes one. */
import { readTime, type Refusal } from './pasted-time.js';

/**
 * A point in a cluster's past. With `mayBeClock`, the text was such as `9:30`: the caller must
 * refuse it with {@link clockProblem}, unless it knows that this write exists.
 */
export type PastedMoment = { readonly zxid: bigint; readonly mayBeClock?: true } | { readonly timeMs: number };

const FORMS =
  'give a time with its zone (2026-03-14T09:30:00Z), a time ago ("10m ago"), or a zxid (0x100000002, or epoch:counter)';
const LENGTH_MAX = 300;
const CLOCK = /^(?:[01]?\d|2[0-3]):[0-5]\d$/;
/** zkl prints a zxid with its epoch and counter, its time, or both. */
const HEX = /^(0x[\da-f]{1,40})(?: \((\d+:\d+)\))?(?:,? (?:written |\()?\d{4}-[\d-]+T[\d:.]+Z\)?)?$/i;
/** As in the names of backups and snapshots. No decimal number is printed with a leading zero. */
const PADDED_HEX = /^(?:.*-)?([\da-f]{16})\.zkl[bw]?$|^(?:\d{8}T\d{6}Z-)?(0[\da-f]{15})$/i;
const DECIMAL = /^(\d{1,40}|\d{1,3}(?:[,_ ]\d{3}){1,12})n?$/;
const DIGIT_DATE = /^20[2-9]\d(?:0[1-9]|1[0-2])[0-3]\d[0-2]\d(?:[0-5]\d){2}$/;
/** Few epochs have this many writes, whereas the low 32 bits of any other number are random. */
const USUAL_COUNTER_MAX = 2n ** 26n;
/** A smaller number is not taken for a Unix time. */
const UNIX_MS_MIN = Date.UTC(2020, 0);
const DAY_MS = 86_400_000;

/** Reads a zxid or a fencing token, which is one. Returns undefined if the text is neither. */
export function readZxid(pasted: string): bigint | Refusal | undefined {
  const text = unwrap(pasted);
  const [, hex, pair] = HEX.exec(text) ?? [];
  if (hex !== undefined)
    return pair === undefined || fromPair(pair) === BigInt(hex) ? BigInt(hex) : { problem: 'its two forms differ' };
  const [, inName, padded = inName] = PADDED_HEX.exec(text) ?? [];
  if (padded !== undefined) return BigInt(`0x${padded}`);
  const digits = DECIMAL.exec(text)?.[1]?.replace(/\D/g, '');
  if (digits === undefined)
    return /^[\da-f]{9,16}$/i.test(text) ? { problem: 'a hexadecimal number needs 0x before it' } : fromPair(text);
  const mayBeHex = /^\d{9,16}$/.test(text) && isUsual(BigInt(`0x${digits}`)) && !isUsual(BigInt(digits));
  if (!mayBeHex) return BigInt(digits);
  return { problem: `it may be hexadecimal: write 0x${digits} if it is, or else ${toHex(BigInt(digits))}` };
}

/** Reads a zxid or a time that is not in the future. */
export function readMoment(given: string | Date | bigint, nowMs: number): PastedMoment | Refusal {
  const text = typeof given === 'string' ? unwrap(given) : '';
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

/**
 * Like {@link readMoment}, for a flag that takes only a zxid. `isTime` says that the refused text
 * looks like a time.
 */
export function readZxidMoment(
  given: string,
  nowMs: number,
): Extract<PastedMoment, { zxid: bigint }> | { readonly isTime: boolean } {
  const read = readMoment(given, nowMs);
  if ('zxid' in read) return read;
  const text = unwrap(given);
  // It could be a Unix time too, but is then far beyond the last write, which the caller checks.
  if (/^\d{13}$/.test(text) && isUsual(BigInt(text))) return { zxid: BigInt(text) };
  return { isTime: 'timeMs' in read || isDigitTime(text, nowMs) || readTime(text, nowMs) !== undefined };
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
  if (isDigitTime(text, nowMs) && !isUsual(BigInt(text)))
    return { problem: `it looks like a time in digits: ${FORMS}` };
  // zkl prints neither an epoch nor a counter with a leading zero.
  const zxid = CLOCK.test(text) && /\b0\d/.test(text) ? undefined : readZxid(text);
  // Only an imported tree has writes in epoch 0, so a small decimal number is a mistake.
  if (zxid !== undefined) return typeof zxid === 'bigint' && zxid < 2n ** 32n && DECIMAL.test(text) ? undefined : zxid;
  const time = readTime(text, nowMs);
  return typeof time === 'number' ? new Date(time) : time;
}

/** Whether the text is a Unix time in microseconds or nanoseconds, or such as `20260314093000`. */
function isDigitTime(text: string, nowMs: number): boolean {
  const unixMs = Number(/^(\d{13})(?:\d{3}){1,2}$/.exec(text)?.[1]);
  return (unixMs >= UNIX_MS_MIN && unixMs <= nowMs + DAY_MS) || DIGIT_DATE.test(text);
}

/** Removes what a selection in a terminal or in JSON takes along. */
function unwrap(pasted: string): string {
  if (pasted.length > LENGTH_MAX) return '';
  return pasted
    .trim()
    .replace(/\s+/g, ' ')
    .replace(/[,;]$/, '')
    .replace(/^["'`[(](.*)["'`\])]$/, '$1')
    .replace(/^zxid /, '');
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
