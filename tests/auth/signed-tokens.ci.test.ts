import { createHmac, generateKeyPairSync, sign } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { createClient } from '@connectrpc/connect';
import { AuthService, ZnodeService } from '@zkl/protocol';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { JwtVerifier } from '../../packages/server/src/security/auth/jwt-verifier.ts';
import { detailOf, serverDeadline } from '../server/clients.ts';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { frameTransport } from './frame-transport.ts';
import { codeOf, fileWith, startGuarded, STREAM_WAYS, tokenOf, watchOf, WAYS, type Guarded } from './support.ts';

const curve = () => ({ alg: 'ES256', ...generateKeyPairSync('ec', { namedCurve: 'P-256' }) });
const [first, second, foreign] = [curve(), curve(), curve()] as const;
const rsa = { alg: 'RS256', ...generateKeyPairSync('rsa', { modulusLength: 2048 }) };
const edwards = { alg: 'EdDSA', ...generateKeyPairSync('ed25519') };
const keySet = (...keys: (typeof first)[]) =>
  JSON.stringify({ keys: keys.map(({ publicKey }) => publicKey.export({ format: 'jwk' })) });
const inSeconds = (seconds: number) => Math.floor(Date.now() / 1000) + seconds;

function unsigned(header: object, claims: object = {}): string {
  const payload = { iss: 'issuer', aud: 'zkl', sub: 'id:app', exp: inSeconds(600), ...claims };
  return [header, payload].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
}

/** Signs a JWT with node:crypto, independently of the library that verifies it. */
function jwt(claims: object = {}, { alg, privateKey: key } = first, header: object = {}): string {
  const text = unsigned({ alg, ...header }, claims);
  return `${text}.${sign(alg === 'EdDSA' ? null : 'sha256', Buffer.from(text), { key, dsaEncoding: 'ieee-p1363' }).toString('base64url')}`;
}

const cleanup = new Cleanup();
let guarded: Guarded;
let jwksFile: string;
beforeAll(async () => {
  jwksFile = await fileWith(cleanup, keySet(first, second, rsa, edwards));
  guarded = await startGuarded(cleanup, { auth: { jwksFile, jwtIssuer: 'issuer', jwtAudience: 'zkl' } });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

it.each(WAYS)('a JWT authenticates its subject, and its groups claim is ignored, over %s', async (way) => {
  for (const key of [second, rsa, edwards]) {
    const auth = createClient(AuthService, guarded.withToken(jwt({ groups: ['ops'], jti: way }, key), way));
    // The second call uses the cached result of the signature check.
    for (const answer of [await auth.whoAmI({}), await auth.whoAmI({})]) {
      expect(answer).toMatchObject({ caller: 'app', by: 'jwt', groups: [], grants: [{ path: '/top/app' }] });
    }
  }
});

it.each(WAYS)('invalid JWTs are refused with the reason, over %s', async (way) => {
  const shared = unsigned({ alg: 'HS256' });
  const publicPem = rsa.publicKey.export({ type: 'spki', format: 'pem' });
  const cases = [
    [`${unsigned({ alg: 'none' })}.`, 'must be signed'],
    [`${shared}.${createHmac('sha256', publicPem).update(shared).digest('base64url')}`, 'must be signed'],
    [jwt({}, foreign, { jwk: foreign.publicKey.export({ format: 'jwk' }) }), 'not signed by any key'],
    [`${unsigned({ alg: 'ES256' }, { sub: 'id:ops' })}.${jwt().split('.')[2]}`, 'not signed by any key'],
    [jwt({ iss: 'another' }), '(iss) of the JWT does not match auth.jwtIssuer: it is "another"'],
    [jwt({ aud: 'another' }), '(aud) of the JWT does not match auth.jwtAudience: it is "another"'],
    [jwt({ aud: ['a', 'b'] }), 'it is ["a","b"]'],
    [jwt({ iss: 'unverified' }, foreign), 'not signed by any key'],
    [jwt({ sub: '\n\u009b\u202e' }), 'it is "\\n\\u009b\\u202e"'],
    [jwt({ sub: 'x'.repeat(300) }), `"${'x'.repeat(255)}...`],
    [jwt({ aud: undefined }), 'has no audience (aud)'],
    [jwt({ nbf: inSeconds(86_400) }), 'not valid yet'],
    [jwt({ iat: inSeconds(86_400) }), 'not valid yet'],
    [jwt({ exp: inSeconds(-31) }), 'has expired'],
    [jwt({ exp: undefined }), '(exp)'],
    [jwt({ sub: ['id:ops'] }), '(sub)'],
    [jwt({ sub: 'ops' }), 'matches no caller in the policy: it is "ops"'],
    ['a.b.c', 'not a well-formed JWT'],
  ] as const;
  for (const [token, why] of cases) {
    const detail = await detailOf(createClient(ZnodeService, guarded.withToken(token, way)).get({ path: '/top/app' }));
    expect(detail).toMatchObject({ code: 'CREDENTIALS_REFUSED', retryable: true });
    expect(detail.hint).toContain(why);
  }
});

it('a gRPC write whose deadline passes while its JWT is verified is not applied', async () => {
  using _slow = vi.spyOn(JwtVerifier.prototype, 'check').mockImplementationOnce(async function (
    this: JwtVerifier,
    ...token
  ) {
    const startedMs = performance.now();
    await until('the deadline', () => performance.now() - startedMs > 100);
    return this.check(...token);
  });
  const path = '/top/app/late';
  const create = createClient(ZnodeService, guarded.withToken(jwt())).create({ path }, serverDeadline(100));
  expect([await codeOf(create), await codeOf(guarded.ops.get({ path }))]).toEqual(['REQUEST_TIMEOUT', 'NO_NODE']);
});

it('streams and watches end when their JWT expires, unless it was renewed', async () => {
  // Freeze the wall clock 200 ms before the token's tolerance ends, until everything is open.
  const exp = inSeconds(-29);
  await using stack = new Cleanup();
  vi.useFakeTimers({ toFake: ['Date'], now: exp * 1000 + 29_800 });
  stack.add(() => vi.useRealTimers());
  const token = jwt({ exp });
  const watches = await Promise.all(WAYS.map((way) => watchOf(guarded.withToken(token, way), '/top/app')));
  const streams = await Promise.all(STREAM_WAYS.map((way) => StreamClient.open(guarded.withToken(token, way))));
  expect(streams.map(({ welcome }) => welcome?.tokenHoldsMs)).toEqual([200, 200, 200]);
  const renewed = guarded.withToken(token, 'frames');
  const kept = await watchOf(renewed, '/top/app');
  expect(await createClient(AuthService, renewed).authenticate({ token: jwt() })).toMatchObject({
    caller: 'app',
    tokenHoldsMs: 599_200,
  });
  vi.useRealTimers();
  for (const { end } of watches) expect(await end).toBe('CREDENTIALS_REFUSED');
  for (const stream of streams) expect((await until('a goodbye', () => stream.goodbye)).hint).toContain('has expired');
  expect((await createClient(AuthService, guarded.withToken(token)).whoAmI({})).caller).toBe('');
  await guarded.ops.set({ path: '/top/app' });
  await until('the event', () => kept.paths.length > 0);
});

it("a connection survives a refused token renewal, but closes on another caller's token", async () => {
  const transport = frameTransport(cleanup, guarded.server.address.port, jwt());
  const auth = createClient(AuthService, transport);
  expect(await codeOf(auth.authenticate({ token: jwt({}, foreign) }))).toBe('CREDENTIALS_REFUSED');
  expect((await auth.whoAmI({})).caller).toBe('app');
  expect(await codeOf(auth.authenticate({ token: tokenOf('ops') }))).toBe('CREDENTIALS_REFUSED');
  await until('the end of the connection', () => transport.raw.closed);
});

it('removing a signing key ends only the watches whose tokens it signed', async () => {
  const token = jwt({}, second);
  const lost = await Promise.all(WAYS.map((way) => watchOf(guarded.withToken(token, way), '/top/app')));
  const kept = await watchOf(guarded.withToken(jwt()), '/top/app');
  await writeFile(jwksFile, keySet(first));
  await guarded.server.reload();
  for (const { end } of lost) expect(await end).toBe('CREDENTIALS_REFUSED');
  expect((await createClient(AuthService, guarded.withToken(token)).whoAmI({})).note).toContain(
    'not signed by any key',
  );
  await guarded.ops.set({ path: '/top/app' });
  await until('the event', () => kept.paths.length > 0);
});

it('a removed signing key stops working even if the new key set has unsupported keys', async () => {
  const callersWith = async (...keys: object[]): Promise<string[]> => {
    await writeFile(jwksFile, JSON.stringify({ keys }));
    await guarded.server.reload();
    const ask = (key: typeof first) => createClient(AuthService, guarded.withToken(jwt({}, key))).whoAmI({});
    return (await Promise.all([first, second].map(ask))).map(({ caller }) => caller);
  };
  const unknown = { kty: 'AKP', alg: 'ML-DSA-44' };
  const next = { ...second.publicKey.export({ format: 'jwk' }), key_ops: ['sign', 'verify'] };
  expect(await callersWith(unknown, next)).toEqual(['', 'app']);
  expect(await callersWith(unknown)).toEqual(['', '']);
});
