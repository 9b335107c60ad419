import { createHash, createPublicKey, type JsonWebKey } from 'node:crypto';
import { z } from 'zod';
import { ServerError } from '../../base/server-error.js';

/** A public key that verifies JWT signatures. */
export interface SigningKey {
  readonly fingerprint: string;
  readonly jwk: Readonly<Record<string, unknown>>;
}

/** Limits the size of the key set, because a JWT without a key id is verified against every key. */
const KEYS_MAX = 64;
const RSA_BITS_MIN = 2048;

const keySetSchema = z.object({ keys: z.array(z.record(z.string(), z.unknown())).max(KEYS_MAX) });

/**
 * Parses a JSON Web Key Set. Skips encryption keys, which issuers publish in the same set.
 *
 * @throws {@link ServerError} `CONFIGURATION`
 */
export function parseKeySet(text: string, file: string): SigningKey[] {
  const fail = (problem: string): never => {
    throw new ServerError('CONFIGURATION', `auth.jwksFile ${file}: ${problem}`);
  };
  const { keys } =
    keySetSchema.safeParse(attempt((): unknown => JSON.parse(text))).data ??
    fail(`expected JSON of the form {"keys": [...]}, with up to ${KEYS_MAX} keys`);
  return keys.flatMap((jwk, at) => {
    if ('d' in jwk || 'k' in jwk) fail(`key ${at + 1} is a private or shared key: give public keys only`);
    if (jwk['use'] === 'enc') return [];
    const key =
      attempt(() => createPublicKey({ key: jwk as JsonWebKey, format: 'jwk' })) ??
      fail(`key ${at + 1} is not an RSA, EC or OKP public key`);
    if ((key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) < RSA_BITS_MIN) {
      fail(`key ${at + 1} has fewer than ${RSA_BITS_MIN} bits`);
    }
    return {
      jwk,
      fingerprint: createHash('sha256')
        .update(key.export({ type: 'spki', format: 'der' }))
        .digest('hex'),
    };
  });
}

/**
 * Returns undefined if `read` throws. The error is discarded, because it may quote a secret that
 * was put into the file by mistake.
 */
function attempt<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
