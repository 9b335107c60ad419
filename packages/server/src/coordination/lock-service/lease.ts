import { createHash } from 'node:crypto';
import type { Zxid } from '@zkl/consensus';

/** The session of one acquisition. Session ids are never reused, not even after a restore. */
export interface Lease {
  readonly session: Zxid;
  readonly secret: Uint8Array;
}

/** The first character is the version of the format. It also keeps a dash from being the first. */
const FORMAT = /^L[\w-]{54}$/;
/** How much faster than the caller's clock the cluster's may run, as for the SDK's sessions. */
const DRIFT = 0.05;
/** One call waits for at most this many TTLs, so that `validMs` allows for 0.25 % of drift. */
export const WAIT_TTLS_MAX = 100;

/** Every server derives the same session secret, and so recognizes a repeated request. */
export function secretOf(path: string, id: string): Uint8Array {
  return createHash('sha256').update(`zkl lease\0${path}\0${id}`).digest();
}

export function formatLease({ session, secret }: Lease): string {
  const id = Buffer.alloc(8);
  id.writeUInt32BE(session.epoch, 0);
  id.writeUInt32BE(session.counter, 4);
  return `L${Buffer.concat([id, secret]).toString('base64url')}`;
}

/** Returns undefined if the text is not a lease. */
export function parseLease(text: string): Lease | undefined {
  if (!FORMAT.test(text)) return undefined;
  const bytes = Buffer.from(text.slice(1), 'base64url');
  return { session: { epoch: bytes.readUInt32BE(0), counter: bytes.readUInt32BE(4) }, secret: bytes.subarray(8) };
}

/**
 * How long a caller may rely on its lock, counted from when it sent the request.
 *
 * @param waitedMs - From the arrival of the request to the sending of the last confirmed heartbeat.
 *   Its allowance for drift is capped, or a long wait would use up the whole TTL.
 */
export function validMs(ttlMs: number, waitedMs: number): number {
  return Math.floor(ttlMs * (1 - DRIFT) + waitedMs - Math.min(waitedMs * DRIFT, ttlMs / 4));
}
