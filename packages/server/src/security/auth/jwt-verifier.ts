import type * as Jose from 'jose';
import { importEsModule } from '../../base/process/import-es-module.ts';
import { FairQueue } from './fair-queue.ts';
import { ALGORITHMS, type SigningKey } from './key-set.ts';
import type { PresentedToken } from './bearer-tokens.ts';

/** The allowed clock skew between the JWT issuer and this server. */
export const CLOCK_TOLERANCE_MS = 30_000;

const CACHED_MAX = 10_000;

export const EXPIRED = 'The JWT has expired: get a new one.';
export const NO_KEY = 'The JWT is not signed by any key in auth.jwksFile.';
const BUSY = 'The server has too many JWT signatures to verify: try again in a moment.';

const NOT_YET_VALID = 'The JWT is not valid yet: compare the clocks of the issuer and the server.';
/** The refusals that a fault of the issuer, of its keys' delivery or of a clock can cause. */
export const PASSING_PROBLEMS: ReadonlySet<string> = new Set([EXPIRED, NO_KEY, BUSY, NOT_YET_VALID]);
const COMPARED_CLAIMS = new Map([
  ['iss', { name: 'issuer (iss)', option: 'auth.jwtIssuer' }],
  ['aud', { name: 'audience (aud)', option: 'auth.jwtAudience' }],
]);
const CLAIM_CHARS_MAX = 256;
const CLAIMS_MISSING = 'A JWT must have a subject (sub) and an expiration time (exp).';

/** Imported on demand, because most servers do not use JWTs. */
export const importJose = (): Promise<typeof Jose> => importEsModule(() => import('jose'), 'jose');

/** Verifies JSON Web Tokens, and caches the valid ones. */
export class JwtVerifier {
  readonly #expected: { readonly issuer: string; readonly audience: string };
  /** Verified tokens and verifications in progress, both keyed by the hash of the token. */
  readonly #remembered = new Map<string, PresentedToken>();
  readonly #waiting = new Map<string, Promise<PresentedToken>>();
  readonly #imported = new WeakMap<SigningKey, Jose.JWTVerifyGetKey>();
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
    const { createLocalJWKSet, errors, jwtVerify } = await importJose();
    const options = { ...this.#expected, algorithms: ALGORITHMS, clockTolerance: CLOCK_TOLERANCE_MS / 1000 };
    for (const key of this.#keys) {
      const imported = this.#imported.getOrInsertComputed(key, () => createLocalJWKSet({ keys: [key.jwk] }));
      try {
        const { sub, exp, iat = 0 } = (await jwtVerify(text, imported, options)).payload;
        if (typeof sub !== 'string' || exp === undefined) return refused(CLAIMS_MISSING);
        if (iat * 1000 > Date.now() + CLOCK_TOLERANCE_MS) return refused(NOT_YET_VALID);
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

/**
 * Quotes a claim for a message, as JSON of limited length in printable ASCII. Use it only for a
 * token whose signature is valid, so that an unauthenticated caller cannot put text into the log.
 */
export function quoteClaim(value: unknown): string {
  const text = JSON.stringify(value).replaceAll(
    /[^ -~]/g,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return text.length > CLAIM_CHARS_MAX ? `${text.slice(0, CLAIM_CHARS_MAX)}...` : text;
}

/**
 * Maps an error from jose to a message, because jose's own messages may quote the token. jose
 * checks the claims only after it has verified the signature.
 */
function problemOf(error: unknown): string {
  const { code, claim = '', payload } = error as { code?: string; claim?: string; payload?: Record<string, unknown> };
  if (code === 'ERR_JWT_EXPIRED') return EXPIRED;
  if (code === 'ERR_JOSE_ALG_NOT_ALLOWED') return `The token must be signed with one of ${ALGORITHMS.join(', ')}.`;
  const compared = COMPARED_CLAIMS.get(claim);
  if (compared !== undefined) {
    const value = payload?.[claim];
    return value === undefined
      ? `The JWT has no ${compared.name}, but needs one that matches ${compared.option}.`
      : `The ${compared.name} of the JWT does not match ${compared.option}: it is ${quoteClaim(value)}.`;
  }
  if (claim !== '') return claim === 'nbf' ? NOT_YET_VALID : CLAIMS_MISSING;
  return 'The bearer token matches no caller in the policy, and is not a well-formed JWT.';
}
