import { readZxid } from '../../base/command-line/parse-zxid-or-time.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { zxidFromBigint } from '../../base/zxid-codec.ts';
import type { RestoreRequest } from './restore-types.ts';

/** It keeps zxids within a signed 64-bit integer, with headroom for future elections. */
const EPOCH_MAX = 2_000_000_000;

/**
 * The latest epoch of the old cluster that the operator knows of, from `afterEpoch` and
 * `afterToken`. Undefined if neither is given.
 *
 * @throws {@link ServerError} `CONFIGURATION`.
 */
export function knownEpochOf({ afterEpoch, afterToken }: RestoreRequest): number | undefined {
  if (afterEpoch !== undefined && !(Number.isInteger(afterEpoch) && afterEpoch >= 0 && afterEpoch <= EPOCH_MAX))
    refuse(`--after-epoch must be an integer from 0 to ${EPOCH_MAX}: for a fencing token, use --after-token`);
  return afterToken === undefined ? afterEpoch : Math.max(afterEpoch ?? 0, epochOfToken(afterToken));
}

function epochOfToken(given: bigint | string): number {
  const text = typeof given === 'string' || typeof given === 'bigint' ? String(given).trim() : '';
  // Tokens are printed in decimal, and a moved one is stored with a leading zero.
  const token = /^\d{1,40}n?$/.test(text) ? BigInt(text.replace('n', '')) : readZxid(text);
  // The message does not repeat the text, which may be a bearer token.
  if (token === undefined)
    refuse('--after-token must be a fencing token with all its digits, such as 281492156579847 or 0x1000400000007');
  if (token >> 32n > EPOCH_MAX) refuse(`--after-token ${token} is too large for a fencing token: check its digits`);
  const { epoch } = zxidFromBigint(token);
  if (epoch === 0)
    refuse(`--after-token ${token} is too small for a fencing token of zkl: for an epoch, use --after-epoch`);
  return epoch;
}

export function refuse(message: string): never {
  throw new ServerError('CONFIGURATION', message);
}
