import type { Until } from '../until.js';
import { ServerError } from '../../base/server-error.js';
import { zxidFromBigint, zxidToBigint } from '../../base/zxid-codec.js';

/**
 * An ISO 8601 time. The zone is required, because the machine may be in a different time zone than
 * the operator.
 */
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?(?:Z|[+-]\d\d:?\d\d))$/;
const CLOCK = /^(?:[01]?\d|2[0-3]):[0-5]\d$/;

/**
 * Parses `--until` as a time or a zxid. `14:30` is rejected, because it could be a time of day or
 * `epoch:counter`.
 *
 * @throws {@link ServerError} `CONFIGURATION`.
 */
export function parseUntil(given: string | Date | bigint, nowMs: number): Until {
  const value = typeof given === 'string' ? fromText(given.trim()) : given;
  if (value instanceof Date && value.getTime() > nowMs) {
    const times = `--until ${value.toISOString()} is in the future, since it is ${new Date(nowMs).toISOString()} now`;
    throw new ServerError('CONFIGURATION', `${times}: Z means UTC, so give a local time its offset (+01:00)`);
  }
  if (value instanceof Date && value.getTime() >= 0) return { timeMs: value.getTime() };
  if (typeof value === 'bigint' && value > 0n && value < 1n << 64n) {
    return { zxid: zxidFromBigint(value) };
  }
  const forms = `give a time with its zone (2026-03-14T09:30:00Z), or a zxid (${zxidHint(String(given).trim())})`;
  throw new ServerError('CONFIGURATION', `--until ${String(given)}: ${forms}`);
}

function zxidHint(text: string): string {
  if (!CLOCK.test(text)) return '0x100000002, or epoch:counter';
  const [epoch = 0, counter = 0] = text.split(':').map(Number);
  return `write 0x${zxidToBigint({ epoch, counter }).toString(16)}, since ${text} could be a time of day`;
}

function fromText(text: string): Date | bigint | undefined {
  if (/^0x[0-9a-f]{1,16}$/i.test(text)) return BigInt(text);
  const [epoch = 0, counter = 0] = /^\d+:\d+$/.test(text) && !CLOCK.test(text) ? text.split(':').map(Number) : [];
  if (epoch > 0 && Math.max(epoch, counter) < 2 ** 32) return zxidToBigint({ epoch, counter });
  const [, day, time] = TIME.exec(text) ?? [];
  // Reject dates such as February 30, which Date would roll over into March.
  if (day === undefined || new Date(day).getUTCDate() !== Number(day.slice(-2))) return undefined;
  return new Date(`${day}T${time}`);
}
