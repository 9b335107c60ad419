import { createHash, createPublicKey } from 'node:crypto';
import { z } from 'zod';
import { readTextFileSync } from '../../base/files/read-text-file.ts';
import { ServerError } from '../../base/errors/server-error.ts';

/** A public key that verifies JWT signatures. */
export interface SigningKey {
  readonly fingerprint: string;
  readonly jwk: Readonly<Record<string, unknown>>;
}

/** The usable keys of a key set, and what the operator must know about the others. */
export interface KeySet {
  readonly keys: readonly SigningKey[];
  readonly warning: string | undefined;
}

/**
 * The algorithms for each RSA key or curve. All are asymmetric: `none` has no signature, and with
 * HMAC an attacker could use the public key as the signing secret.
 */
const ALGORITHMS_BY_KIND = new Map([
  ['RSA', ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512']],
  ['P-256', ['ES256']],
  ['P-384', ['ES384']],
  ['P-521', ['ES512']],
  ['Ed25519', ['EdDSA', 'Ed25519']],
]);
export const ALGORITHMS = [...ALGORITHMS_BY_KIND.values()].flat();

/** Limits the usable keys, because a JWT without a key id is verified against every key. */
const KEYS_MAX = 64;
const ENTRIES_MAX = 1_024;
const REASONS_MAX = 8;
const RSA_BITS_MIN = 2048;
const FOR_ENCRYPTION = 'is for encryption';

const keySetSchema = z.object({ keys: z.array(z.record(z.string(), z.unknown()).catch({})).max(ENTRIES_MAX) });

/**
 * Parses a JSON Web Key Set. Skips unusable keys (RFC 7517, section 5), even if none is left,
 * because rejecting the file would keep a withdrawn key in effect.
 *
 * @throws {@link ServerError} `CONFIGURATION` if the text is not a key set, or has too many keys.
 */
export function parseKeySet(text: string, file: string): KeySet {
  const entries = keySetSchema.safeParse(attempt((): unknown => JSON.parse(text))).data?.keys.map(toSigningKey);
  const keys = entries?.filter((entry) => typeof entry !== 'string') ?? [];
  if (entries === undefined || keys.length > KEYS_MAX) {
    const problem = `expected JSON of the form {"keys": [...]}, with up to ${KEYS_MAX} signing keys`;
    throw new ServerError('CONFIGURATION', `auth.jwksFile ${file}: ${problem}`);
  }
  // Issuers routinely publish encryption keys beside their signing keys.
  const skipped = entries.flatMap((entry, at) =>
    typeof entry !== 'string' || (entry === FOR_ENCRYPTION && keys.length > 0)
      ? []
      : `skipped key ${at + 1}, which ${entry}`,
  );
  const problems = [...(keys.length > 0 ? [] : ['no key is usable, so every JWT is rejected']), ...skipped];
  const warning = `auth.jwksFile ${file}: ${problems.slice(0, REASONS_MAX).join('; ')}`;
  return { keys, warning: problems.length > 0 ? warning : undefined };
}

/**
 * Validates the key set for `config check`.
 *
 * @throws {@link ServerError} `CONFIGURATION` if the file cannot verify any JWT.
 */
export function checkKeySet(file: string): void {
  const { keys, warning = '' } = parseKeySet(readTextFileSync('auth.jwksFile', file), file);
  if (keys.length === 0) throw new ServerError('CONFIGURATION', warning);
}

/** Returns the key, or why it cannot verify signatures. */
function toSigningKey(jwk: Record<string, unknown>): SigningKey | string {
  const { use = 'sig', key_ops: operations = ['verify'], alg, kid } = jwk;
  if ('d' in jwk || 'k' in jwk) return 'is a private or shared key: give public keys only';
  // Of all members, only this one is passed on unchecked, and copying a deep one would overflow the
  // stack.
  if (typeof kid === 'object' && kid !== null) return 'has a "kid" that is not a string';
  if (use === 'enc') return FOR_ENCRYPTION;
  if (use !== 'sig') return 'has a "use" other than "sig"';
  if (!Array.isArray(operations) || !operations.includes('verify')) return 'lacks "verify" in "key_ops"';
  const key = attempt(() => createPublicKey({ key: jwk, format: 'jwk' }));
  const bare = attempt(() => key?.export({ format: 'jwk' }));
  const algorithms = ALGORITHMS_BY_KIND.get(bare?.crv ?? bare?.kty ?? '');
  if (key === undefined || algorithms === undefined)
    return `is not a public key of the kinds ${[...ALGORITHMS_BY_KIND.keys()].join(', ')}`;
  if ((key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN) < RSA_BITS_MIN)
    return `has fewer than ${RSA_BITS_MIN} bits`;
  if (alg !== undefined && !algorithms.includes(alg as string))
    return `has an "alg" other than ${algorithms.join(', ')}`;
  return {
    // Leave out `key_ops`, because WebCrypto rejects a public key that also lists `sign`.
    jwk: { ...bare, alg, kid },
    fingerprint: createHash('sha256')
      .update(key.export({ type: 'spki', format: 'der' }))
      .digest('hex'),
  };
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
