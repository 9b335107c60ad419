import { createHash, generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeCommand } from '@zkl/wire';
import { SignJWT } from 'jose';
import { expect, it, onTestFinished, vi } from 'vitest';
import { WatchedFiles } from '../../base/files/watched-files.ts';
import { silentLogger, type LogFields, type Logger } from '../../base/logging/logger.ts';
import type { ServerOptionsInput } from '../../options/define-options.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import { directoryOfTest } from '../../testing/test-backups.ts';
import { AccessControl } from './access-control.ts';
import { checkKeySet, parseKeySet } from './key-set.ts';
import { NEEDS } from './required-rights.ts';
import { Permit } from './permit.ts';
import { authorizationOf, readToken } from './bearer-tokens.ts';

/** The token of `ops` is "foo". */
const POLICY = `callers: { ops: { token: "sha256:2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae" } }
grants: [{ to: ops, path: /, allow: admin }]
cluster: [{ to: ops, allow: operate }]`;
const TRIAL = `enforce: false\n${POLICY}`;
const LOCAL = { remoteAddress: '127.0.0.1' };

/** Nothing listens: hosts and addresses are only texts here. */
function controlOf(policy: string | undefined, options: ServerOptionsInput = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-policy-'));
  const policyFile = join(folder, 'policy.yaml');
  writeFileSync(policyFile, policy ?? '');
  const log: LogFields[] = [];
  const keep = (fields: LogFields): void => void log.push(fields);
  const logger: Logger = { ...silentLogger, info: keep, warn: keep, child: () => logger };
  const files = new WatchedFiles(logger);
  const control = new AccessControl(
    resolveOptions({ ...options, auth: policy === undefined ? {} : { policyFile, ...options.auth } }),
    logger,
    files,
  );
  onTestFinished(() => {
    files.stop();
    control.stop();
    rmSync(folder, { recursive: true });
  });
  return { control, log, files, policyFile };
}

it.each([
  ['127.0.0.1', [], false, undefined],
  ['127.0.0.1', [], false, POLICY],
  ['127.0.0.1', ['credentials_do_not_count'], false, 'callers: { a: { subject: a } }'],
  ['*', [], true, undefined],
  ['0.0.0.0', ['credentials_do_not_count'], false, POLICY],
  ['0.0.0.0', [], false, 'grants: [{ to: anyone, path: /, allow: read }]'],
  ['0.0.0.0', ['credentials_do_not_count', 'credentials_do_not_count'], false, 'callers: { a: { subject: a } }'],
  ['0.0.0.0', ['open_to_everybody', 'credentials_do_not_count'], true, TRIAL],
])('on %s without TLS it says %j', (host, events: string[], isOpen, policy) => {
  const { control, log } = controlOf(policy, { host, requirePolicy: policy !== undefined });
  expect(log.map(({ event }) => event)).toEqual(events);
  expect(control.status.openToEverybody).toBe(isOpen);
});

it('is open, whatever the policy says, while anyone can pose as a server', () => {
  const options = { members: '1=192.0.2.1:1,2=192.0.2.2:1', insecurePeers: true, requirePolicy: false };
  const { control, log } = controlOf(POLICY, options);
  expect(control.status).toMatchObject({ enforced: true, openToEverybody: true });
  expect(log).toContainEqual({ event: 'peers_without_secret' });
  expect(controlOf(POLICY, { ...options, peerSecretFile: 's' }).control.status.openToEverybody).toBe(false);
});

it('warns when a reload stops enforcing the policy beyond loopback', async () => {
  const { log, files, policyFile } = controlOf(POLICY, { host: '*' });
  writeFileSync(policyFile, TRIAL);
  await files.reload();
  expect(log).toContainEqual({ event: 'open_to_everybody' });
});

it('requires all that signed tokens need', () => {
  expect(() => resolveOptions({ auth: { policyFile: 'p', jwksFile: 'k', jwtIssuer: 'i' } })).toThrow(
    /^auth.jwtAudience/,
  );
});

it.each([
  ['::1', true],
  ['::ffff:127.0.0.1', true],
  ['192.0.2.1', false],
  ['::ffff:192.0.2.1', false],
  [undefined, false],
])('a token in clear text from %s counts: %s', async (remoteAddress, counts) => {
  const { control } = controlOf(POLICY);
  const code = counts ? undefined : 'CREDENTIALS_REFUSED';
  expect((await control.ofRequest({ remoteAddress }, 'Bearer foo')).checkMethod('/metrics')?.code).toBe(code);
  expect((await control.ofConnection({ remoteAddress })?.authenticate('foo'))?.code).toBe(code);
});

it('refuses what has no line in the table, whatever the grants are', async () => {
  const permit = await controlOf(POLICY).control.ofRequest(LOCAL, 'Bearer foo');
  expect([permit.checkMethod('/zkl.v1.NewService/Get')?.code, permit.check(undefined)?.code]).toEqual([
    'NO_AUTH',
    'NO_AUTH',
  ]);
});

it('makes no permit without a policy, unless changes are audited', async () => {
  expect(controlOf(undefined).control.ofConnection(LOCAL)).toBeUndefined();
  const { control, log } = controlOf(undefined, { audit: { level: 'changes' } });
  const permit = await control.ofRequest(LOCAL, 'Basic whatever');
  expect(permit.checkMethod('/metrics')).toBeUndefined();
  expect([await permit.authenticate('foo'), permit.check(undefined)]).toEqual([undefined, undefined]);
  permit.auditWrite(encodeCommand({ kind: 'delete', path: '/a', expectedVersion: -1 }), 'OUTCOME_UNKNOWN');
  expect(log).toMatchObject([{ event: 'audit', caller: 'anyone', by: 'none', method: 'Delete', path: '/a' }]);
});

it('logs what it would refuse once and within bounds, and counts all of it', () => {
  const { control, log } = controlOf(TRIAL);
  const permit = control.ofConnection(LOCAL);
  for (let at = 0; at < 1_000; at++) permit?.check(NEEDS.watch, `/${at >> 1}`);
  expect(log.map(({ path }) => path)).toEqual(Array.from({ length: 100 }, (_, at) => `/${at}`));
  expect(control.refusals.counts).toMatchObject([{ refused: 0, wouldRefuse: 1_000 }]);
});

it('holds a permit only while somebody listens to it', () => {
  const { control } = controlOf(POLICY);
  const permit = control.ofConnection(LOCAL);
  const sizes = [permit?.onChange(() => undefined), permit?.onChange(() => undefined)].map((stop) => {
    stop?.();
    return control.held.size;
  });
  expect(sizes).toEqual([1, 0]);
});

it('skips private, shared, weak, broken and unsuitable keys', () => {
  const { publicKey, privateKey } = generateKeyPairSync('rsa', { modulusLength: 1024 });
  const good = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' });
  const parse = (...keys: unknown[]) => parseKeySet(JSON.stringify({ keys }), 'keys.json');
  for (const [key, why] of [
    [privateKey.export({ format: 'jwk' }), 'public keys only'],
    [{ kty: 'oct', k: 'AA' }, 'public keys only'],
    [publicKey.export({ format: 'jwk' }), 'fewer than 2048 bits'],
    [{ kty: 'EC' }, 'not a public key of the kinds'],
    [null, 'not a public key of the kinds'],
    [{ ...good, crv: 'X25519' }, 'not a public key of the kinds'],
    [{ ...good, kid: [[]] }, '"kid"'],
    [{ ...good, alg: 'ES256' }, '"alg"'],
    [{ ...good, use: 'x509-svid' }, '"use"'],
    [{ ...good, key_ops: ['encrypt'] }, '"key_ops"'],
    [{ ...good, key_ops: 'never-verify' }, '"key_ops"'],
  ] as const) {
    const { keys, warning } = parse(key, good);
    expect(keys).toEqual(parse(good).keys);
    expect(warning).toMatch(new RegExp(`skipped key 1, .*${why}`));
  }
  expect(parse(good, { ...good, use: 'enc' }).warning).toBeUndefined();
  expect(parse({ ...good, use: 'enc' }).warning).toContain('encryption');
  expect(parse({ ...good, alg: 'EdDSA' }).keys).toHaveLength(1);
  const most = Array.from({ length: 64 }, () => good);
  expect(parse(...most).keys).toHaveLength(64);
  expect(() => parse(...most, good)).toThrow('up to 64');
  expect(() => parseKeySet('[]', 'keys.json')).toThrow('expected JSON');
});

it.each([[[]], [[{ use: 'enc' }]]])('fails the check of the keys %j, which verify nothing', (keys) => {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-keys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'keys.json'), JSON.stringify({ keys }));
  expect(() => checkKeySet(join(folder, 'keys.json'))).toThrow('no key is usable');
});

it('audits the names in a certificate that matches no caller', () => {
  const { control, log } = controlOf(POLICY);
  for (const names of [['zkl:old', 'old.example'], []]) {
    const certificate = { names, addresses: [], commonName: 'old', issuer: '', expiresAtMs: Infinity };
    new Permit(control, { encrypted: true, certificate, address: undefined }).check(NEEDS.backup);
  }
  expect(log.filter(({ event }) => event === 'audit')).toMatchObject([
    { caller: 'anyone', by: 'certificate', certificate: 'zkl:old, old.example' },
    { caller: 'anyone', by: 'certificate', certificate: 'CN=old' },
  ]);
});

it.each([
  [{ mode: 'off' }, 1],
  [{ mode: 'required', clientCertificates: 'none' }, 1],
  [{ mode: 'required', clientCertificates: 'required' }, 0],
] as const)('warns about certificates in the policy only if %j requests none', (tls, warnings) => {
  const files = tls.mode === 'off' ? {} : { certFile: 'c', keyFile: 'k', caFile: 'a' };
  const options = { tls: { ...tls, ...files }, host: tls.mode === 'off' ? '127.0.0.1' : '*' };
  expect(controlOf('callers: { a: { certificate: a } }', options).log).toHaveLength(warnings);
});

it('does not warn about peers without a secret if there is no policy to bypass', () => {
  expect(controlOf(undefined, { members: '1=127.0.0.1:1,2=127.0.0.1:2' }).log).toEqual([]);
});

it('applies a new policy to open connections, audits it, and warns again', async () => {
  const { control, log, files, policyFile } = controlOf(POLICY, { audit: { level: 'changes' } });
  const permit = await control.ofRequest(LOCAL, 'Bearer foo');
  const listener = vi.fn();
  permit.onChange(listener);
  writeFileSync(policyFile, 'callers: { ops: { subject: ops } }');
  await files.reload();
  expect([permit.isRevoked, listener.mock.calls.length]).toEqual([true, 1]);
  expect(log).toMatchObject([{ method: 'ReloadPolicy' }, { event: 'credentials_do_not_count' }, { event: 'reloaded' }]);
});

it('accepts a JWT, and revokes its open connections when its key is removed', async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const jwksFile = join(await directoryOfTest(onTestFinished), 'keys.json');
  writeFileSync(jwksFile, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }));
  expect(() => checkKeySet(jwksFile)).not.toThrow();
  const auth = { jwksFile, jwtIssuer: 'issuer', jwtAudience: 'zkl' };
  const { control, log, files } = controlOf('callers: { app: { subject: billing } }', { auth });
  const claims = new SignJWT({ iss: 'issuer', aud: 'zkl', sub: 'billing' }).setExpirationTime('1h');
  const jwt = await claims.setProtectedHeader({ alg: 'EdDSA' }).sign(privateKey);
  const permit = await control.ofRequest(LOCAL, `Bearer ${jwt}`);
  permit.onChange(() => undefined);
  expect(permit.callerName).toBe('app');
  writeFileSync(jwksFile, '{ "keys": [] }');
  await files.reload();
  expect(permit.isRevoked).toBe(true);
  expect(log).toMatchObject([{ event: 'jwks_keys_unusable' }, { event: 'reloaded' }]);
});

it.each([
  ['a.b.c', 'token', 'app'],
  ['x.y.z', 'jwt', 'anyone'],
  ['x.y', 'token', 'anyone'],
  ['x.y. z', 'token', 'anyone'],
])('takes %s for a %s of %s', async (token, by, name) => {
  const hash = createHash('sha256').update('a.b.c').digest('hex').toUpperCase();
  const { control } = controlOf(`callers: { app: { token: "sha256:${hash}" } }`);
  expect((await control.ofRequest(LOCAL, `Bearer ${token}`)).identity).toMatchObject({ by, caller: { name } });
});

it('reads a token of 1 to 8,192 visible characters', () => {
  const tokens = ['x'.repeat(8_192), 'x'.repeat(8_193), 'a b', ''];
  expect(tokens.map((token) => 'hash' in readToken(token))).toEqual([true, false, false, false]);
});

it.each([
  ['Basic proxy', undefined, 'Basic proxy'],
  ['Basic proxy', 'Bearer a', 'Bearer a'],
  ['Basic proxy', 'none', undefined],
  ['Bearer a', 'none', 'Bearer a'],
])('with authorization %s and zkl-authorization %s, it uses %s', (authorization, own, used) => {
  expect(authorizationOf({ authorization, 'zkl-authorization': own })).toBe(used);
});

it('does not take a closed socket for a local one', async () => {
  const closed = {
    get remoteAddress(): string {
      throw new Error('the socket has closed');
    },
  };
  const permit = await controlOf(POLICY).control.ofRequest(closed, 'Bearer foo');
  expect(permit.checkMethod('/metrics')?.code).toBe('CREDENTIALS_REFUSED');
});

it('audits repeated refusals when it stops', () => {
  const { control, log } = controlOf(POLICY);
  for (let call = 0; call < 3; call++) control.ofConnection(LOCAL)?.check(NEEDS.backup);
  control.stop();
  expect(log).toMatchObject([{ count: 1 }, { count: 2 }]);
});

it('logs again after ten seconds what it would refuse', () => {
  const { control, log } = controlOf(TRIAL);
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const lines = [0, 9_999, 1].map((ms) => {
    vi.advanceTimersByTime(ms);
    control.ofConnection(LOCAL)?.check(NEEDS.backup);
    return log.length;
  });
  expect(lines).toEqual([1, 1, 2]);
});

it('counts the refusals of a limited number of callers separately', () => {
  const { refusals } = controlOf(POLICY, { audit: { level: 'off' } }).control;
  const refusal = { method: 'Get', code: 'NO_AUTH', reason: '' };
  for (const caller of [...Array(4_098).keys(), 0]) refusals.refused({ ...refusal, caller: `${caller}` });
  const repeated = refusals.counts.filter(({ refused }) => refused === 2);
  expect(repeated.map(({ caller }) => caller)).toEqual(['0', '(others)']);
});
