import type { JWTVerifyGetKey } from 'jose';
import { FairQueue } from './fair-queue.js';
import { ALGORITHMS, type SigningKey } from './key-set.js';
import type { PresentedToken } from './tokens.js';

/** The allowed clock skew between the JWT issuer and this server. */
export const CLOCK_TOLERANCE_MS = 30_000;

const CACHED_MAX = 10_000;

export const EXPIRED = 'The JWT has expired: get a new one.';
export const NO_KEY = 'The JWT is not signed by any key in auth.jwksFile.';
const BUSY = 'The server has too many JWT signatures to verify: try again in a moment.';

const CLAIM_PROBLEMS: Readonly<Record<string, string>> = {
  iss: 'The issuer (iss) of the JWT does not match auth.jwtIssuer.',
  aud: 'The audience (aud) of the JWT does not match auth.jwtAudience.',
  nbf: 'The JWT is not valid yet: compare the clocks of the issuer and the server.',
};
const CLAIMS_MISSING = 'A JWT must have a subject (sub) and an expiration time (exp).';

/** Verifies JSON Web Tokens, and caches the valid ones. */
export class SignedTokens {
  readonly #expected: { readonly issuer: string; readonly audience: string };
  /** Verified tokens and verifications in progress, both keyed by the hash of the token. */
  readonly #remembered = new Map<string, PresentedToken>();
  readonly #waiting = new Map<string, Promise<PresentedToken>>();
  readonly #imported = new WeakMap<SigningKey, JWTVerifyGetKey>();
  #keys: readonly SigningKey[] = [];
  readonly #queue = new FairQueue();

  constructor(issuer: string, audience: string) {
    this.#expected = { issuer, audience };
  }

  setKeys(keys: readonly SigningKey[]): void {
    this.#keys = keys;
    this.#remembered.clear();
  }

  hasKey(fingerprint: string): boolean {
    return this.#keys.some((key) => key.fingerprint === fingerprint);
  }

  /**
   * Verifies a JWT. Never rejects. Signatures are verified one at a time, because each verification
   * occupies a thread of the libuv pool that also writes the log.
   */
  check(text: string, hash: string, address = ''): PresentedToken | Promise<PresentedToken> {
    const known = this.#remembered.get(hash) ?? this.#waiting.get(hash);
    if (known !== undefined) return known;
    const checked = this.#queue.add(address, async () => {
      const token = await this.#verify(text).catch((error: unknown) => refused(problemOf(error)));
      this.#waiting.delete(hash);
      if (!('problem' in token)) this.#remember(hash, token);
      return token;
    });
    if (checked === undefined) return refused(BUSY);
    this.#waiting.set(hash, checked);
    return checked;
  }

  #remember(hash: string, token: PresentedToken): void {
    const [oldest] = this.#remembered.keys();
    if (oldest !== undefined && this.#remembered.size >= CACHED_MAX) this.#remembered.delete(oldest);
    this.#remembered.set(hash, token);
  }

  /**
   * Tries the keys one by one to learn which signed the token. Removing that key from the set then
   * closes the connections that use the token.
   */
  async #verify(text: string): Promise<PresentedToken> {
    // Import jose lazily, because most servers do not use JWTs.
    const { createLocalJWKSet, errors, jwtVerify } = await import('jose');
    const options = { ...this.#expected, algorithms: ALGORITHMS, clockTolerance: CLOCK_TOLERANCE_MS / 1000 };
    for (const key of this.#keys) {
      const imported = this.#imported.get(key) ?? createLocalJWKSet({ keys: [key.jwk] });
      this.#imported.set(key, imported);
      try {
        const { sub, exp, iat = 0 } = (await jwtVerify(text, imported, options)).payload;
        if (typeof sub !== 'string' || exp === undefined) return refused(CLAIMS_MISSING);
        if (iat * 1000 > Date.now() + CLOCK_TOLERANCE_MS) return refused(problemOf({ claim: 'nbf' }));
        return { by: 'jwt', subject: sub, expiresAtMs: exp * 1000, key: key.fingerprint };
      } catch (error) {
        const isOtherKey =
          error instanceof errors.JWKSNoMatchingKey || error instanceof errors.JWSSignatureVerificationFailed;
        if (!isOtherKey) throw error;
      }
    }
    return refused(NO_KEY);
  }
}

function refused(problem: string): PresentedToken {
  return { by: 'jwt', problem };
}

/** Maps an error from jose to a fixed message, because jose's messages may quote the token. */
function problemOf(error: unknown): string {
  const { code, claim } = error as { code?: string; claim?: string };
  if (code === 'ERR_JWT_EXPIRED') return EXPIRED;
  if (code === 'ERR_JOSE_ALG_NOT_ALLOWED') return `The token must be signed with one of ${ALGORITHMS.join(', ')}.`;
  if (claim !== undefined) return CLAIM_PROBLEMS[claim] ?? CLAIMS_MISSING;
  return 'The bearer token matches no caller in the policy, and is not a well-formed JWT.';
}
