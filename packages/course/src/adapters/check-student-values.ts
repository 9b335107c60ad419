/**
 * Nothing type-checks a student's file. A wrong value is reported where it enters zkl's code,
 * because it would otherwise fail much later, in code that the student has never seen.
 */
import type { Zxid } from '@zkl/consensus';

export function wrongUse(expectation: string, value: unknown): TypeError {
  const text =
    typeof value === 'number' || typeof value === 'bigint' ? String(value) : (JSON.stringify(value) ?? typeof value);
  return new TypeError(`${expectation}, not ${text.slice(0, 60)}`);
}

export function checkZxid(user: string, zxid: Zxid | undefined): Zxid {
  if (zxid && Number.isInteger(zxid.epoch) && Number.isInteger(zxid.counter)) return zxid;
  throw wrongUse(`${user} needs a zxid`, zxid);
}
