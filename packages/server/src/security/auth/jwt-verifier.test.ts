import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose';
import { expect, it } from 'vitest';
import { NO_KEY, quoteClaim, JwtVerifier } from './jwt-verifier.ts';

const now = Math.floor(Date.now() / 1_000);
const CLAIMS = { iss: 'issuer', aud: 'zkl', sub: 'billing', iat: now, exp: now + 3_600 };

async function createKey(fingerprint: string) {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const sign = (claims: object = {}) =>
    new SignJWT({ ...CLAIMS, ...claims }).setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
  return { fingerprint, jwk: { ...(await exportJWK(publicKey)) }, sign };
}

async function setUp() {
  const [first, second] = [await createKey('first'), await createKey('second')];
  const tokens = new JwtVerifier('issuer', 'zkl');
  tokens.setKeys([first, second]);
  return { first, second, tokens, check: (text: string) => tokens.check(text, text) };
}

it('accepts a JWT until its key is removed, although it was cached', async () => {
  const { first, second, tokens, check } = await setUp();
  const text = await second.sign();
  const accepted = { by: 'jwt', subject: 'billing', expiresAtMs: CLAIMS.exp * 1_000, key: 'second' };
  expect(await check(text)).toEqual(accepted);
  expect(check(text)).toEqual(accepted);
  tokens.setKeys([first]);
  expect(await check(text)).toEqual({ by: 'jwt', problem: NO_KEY });
  expect([tokens.hasKey('first'), tokens.hasKey('second')]).toEqual([true, false]);
});

it.each([
  ['another issuer', { iss: 'other' }, 'auth.jwtIssuer: it is "other"'],
  ['no audience', { aud: undefined }, 'has no audience'],
  ['no subject', { sub: undefined }, 'must have a subject'],
  ['no expiration time', { exp: undefined }, 'an expiration time'],
  ['an expiration time in the past', { exp: now - 31 }, 'has expired'],
  ['an issue time in the future', { iat: now + 3_000 }, 'not valid yet'],
  ['a start in the future', { nbf: now + 3_000 }, 'not valid yet'],
])('refuses a JWT with %s', async (_, claims, problem) => {
  const { first, check } = await setUp();
  expect(await check(await first.sign(claims))).toHaveProperty('problem', expect.stringContaining(problem));
});

it('refuses a JWT without a signature', async () => {
  const { check } = await setUp();
  expect(await check(new UnsecuredJWT(CLAIMS).encode())).toHaveProperty('problem', expect.stringContaining('signed'));
});

it('quotes a claim as short, printable text', () => {
  expect(quoteClaim('a\n\u009b')).toBe('"a\\n\\u009b"');
  expect(quoteClaim('a'.repeat(1_000))).toHaveLength(259);
});

it('verifies a JWT once for concurrent calls, caches several, and caches no refusal', async () => {
  const { first, second, check } = await setUp();
  const texts = [await first.sign(), await second.sign(), 'a.b.c'];
  const checks = texts.map(check);
  expect(check(texts[0]!)).toBe(checks[0]);
  expect(await checks[2]).toHaveProperty('problem', expect.stringContaining('well-formed'));
  expect(texts.map((text) => check(text) instanceof Promise)).toEqual([false, false, true]);
});

it('skips a key for another algorithm', async () => {
  const { first, tokens, check } = await setUp();
  const { publicKey } = await generateKeyPair('EdDSA');
  tokens.setKeys([{ fingerprint: 'other', jwk: { ...(await exportJWK(publicKey)) } }, first]);
  expect(await check(await first.sign())).toMatchObject({ key: 'first' });
});

it('refuses at once while too many JWTs of one address wait', async () => {
  const tokens = new JwtVerifier('issuer', 'zkl');
  const checks = Array.from({ length: 513 }, (_, at) => tokens.check('a.b.c', `${at}`));
  expect(checks.pop()).toHaveProperty('problem', expect.stringContaining('try again'));
  expect(await checks.pop()).toEqual({ by: 'jwt', problem: NO_KEY });
});
