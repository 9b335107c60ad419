// ZooKeeper stores the kind of a znode in its `ephemeralOwner`: see its class `EphemeralType`.
import { createHash } from 'node:crypto';
import type { ImportedLifetime } from '@zkl/state-machine';
import type { Zxid } from '@zkl/wire';

export const CONTAINER_OWNER: Zxid = { epoch: 0x8000_0000, counter: 0 };
/** The 24 bits above a TTL's 40. ZooKeeper 3.5.3 used the container's prefix instead. */
const TTL_PREFIXES = [0xff_0000, 0x80_0000];

/** The owner of a znode whose TTL in milliseconds has these two halves. */
export function ownerOfTtl({ epoch, counter }: Zxid): Zxid {
  return { epoch: 0xff00_0000 + (epoch & 0xff), counter };
}

/** Interprets an owner that is neither 0 nor a session. Undefined if it is no container or TTL. */
export function specialLifetime({ epoch, counter }: Zxid): ImportedLifetime | undefined {
  if (epoch === CONTAINER_OWNER.epoch && counter === 0) return { kind: 'container' };
  const ttlMs = (epoch & 0xff) * 2 ** 32 + counter;
  return TTL_PREFIXES.includes(epoch >>> 8) && ttlMs > 0 ? { kind: 'ttl', ttlMs } : undefined;
}

const PASSWORD_SECRET = 0xb341_5c00n;
const JAVA_RANDOM_MULTIPLIER = 0x5_deec_e66dn;

/** ZooKeeper stores no passwords: each is 16 bytes of `java.util.Random`, seeded by the id. */
export function sessionPassword({ epoch, counter }: Zxid): Buffer {
  const password = Buffer.alloc(16);
  let seed = ((BigInt(epoch) << 32n) | BigInt(counter)) ^ PASSWORD_SECRET ^ JAVA_RANDOM_MULTIPLIER;
  for (let at = 0; at < password.length; at += 4) {
    seed = BigInt.asUintN(48, seed * JAVA_RANDOM_MULTIPLIER + 11n);
    password.writeUInt32LE(Number(seed >> 16n), at);
  }
  return password;
}

/**
 * The hash of a session's password, as the server stores it for ZooKeeper's sessions. Its bits are
 * inverted, so that no secret matches it in zkl's own protocols.
 */
export function secretHashOf(session: Zxid): Uint8Array {
  return createHash('sha256')
    .update(sessionPassword(session))
    .digest()
    .map((byte) => ~byte);
}
