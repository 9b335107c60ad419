import type { JWTVerifyGetKey } from 'jose';
import { FairQueue } from './fair-queue.js';
import type { SigningKey } from './key-set.js';
import type { ShownToken } from './tokens.js';

/** By how much the clocks of issuer and server may differ. */
export const CLOCK_TOLERANCE_MS = 30_000;

/** No `none`, and no HMAC, with which a public key could sign. */
const ALGORITHMS = [
  'RS256',
  'RS384',
  'RS512',
  'PS256',
  'PS384',
  'PS512',
  'ES256',
  'ES384',
  'ES512',
  'EdDSA',
  'Ed25519',
];
const REMEMBERED_MAX = 10_000;

export const RUN_OUT = 'The signed token has run out: get a new one.';
export const NO_KEY = 'No key of auth.jwksFile has signed the token.';
const BUSY = 'The server has too many signatures to check: try again in a moment.';

const CLAIM_PROBLEMS: Readonly<Record<string, string>> = {
  iss: 'The issuer of the signed token (iss) is not auth.jwtIssuer.',
  aud: 'The audience of the signed token (aud) is not auth.jwtAudience.',
  nbf: 'The signed token is not valid yet: compare the clocks of issuer and server.',
};
const CLAIMS_MISSING = 'A signed token needs a subject (sub) and a time at which it runs out (exp).';

/** Checks JSON Web Tokens, and remembers those that were good. */
export class SignedTokens {
  readonly #expected: { readonly issuer: string; readonly audience: string };
  /** Both by the hash of the token. */
  readonly #remembered = new Map<string, ShownToken>();
  readonly #waiting = new Map<string, Promise<ShownToken>>();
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
   * Never rejects. One signature is checked at a time, since that takes one of the threads that
   * also write the log.
   */
  check(text: string, hash: string, address = ''): ShownToken | Promise<ShownToken> {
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

  #remember(hash: string, token: ShownToken): void {
    const [oldest] = this.#remembered.keys();
    if (oldest !== undefined && this.#remembered.size >= REMEMBERED_MAX) this.#remembered.delete(oldest);
    this.#remembered.set(hash, token);
  }

  /** Key by key, to know which one has signed: its removal then ends the token's connections. */
  async #verify(text: string): Promise<ShownToken> {
    // Most servers have no signed tokens, and need not load it.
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

function refused(problem: string): ShownToken {
  return { by: 'jwt', problem };
}

/** In our own words: those of the library may quote the token. */
function problemOf(error: unknown): string {
  const { code, claim } = error as { code?: string; claim?: string };
  if (code === 'ERR_JWT_EXPIRED') return RUN_OUT;
  if (code === 'ERR_JOSE_ALG_NOT_ALLOWED') return `The token must be signed with one of ${ALGORITHMS.join(', ')}.`;
  if (claim !== undefined) return CLAIM_PROBLEMS[claim] ?? CLAIMS_MISSING;
  return 'The token fits no caller of the policy, and cannot be read as a signed token.';
}
