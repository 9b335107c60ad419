import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import { expect, it, onTestFinished } from 'vitest';
import { silentLogger, type Logger } from '../../base/logging/logger.ts';
import { WatchedFiles } from '../../base/files/watched-files.ts';
import type { ServerOptionsInput } from '../../options/define-options.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import { checkTls } from './check-tls.ts';
import { selfHandshake } from './self-handshake.ts';
import { ServerTls } from './server-tls.ts';
import { authorityExpiryMs } from './tls-files.ts';

const DAY_MS = 86_400_000;
const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

interface Issued {
  readonly name: string;
  readonly keys: webcrypto.CryptoKeyPair;
  readonly pem: string;
}

/** Issues a certificate that expires in `days`. `as` is a new name, or a certificate to reissue. */
async function issue(
  as: string | Issued,
  days: number,
  by?: Issued,
  { ip = '127.0.0.1', uses = [] as string[] } = {},
): Promise<Issued> {
  const { name, keys } =
    typeof as === 'string'
      ? { name: as, keys: await webcrypto.subtle.generateKey(P256, true, ['sign', 'verify']) }
      : as;
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${by?.name ?? name}`,
    notBefore: new Date(Date.now() - 1_000 * DAY_MS),
    notAfter: new Date(Date.now() + days * DAY_MS),
    publicKey: keys.publicKey,
    signingKey: (by?.keys ?? keys).privateKey,
    signingAlgorithm: P256,
    extensions: [
      new x509.BasicConstraintsExtension(name !== 'own'),
      new x509.SubjectAlternativeNameExtension([{ type: 'ip', value: ip }]),
      ...(uses.length > 0 ? [new x509.ExtendedKeyUsageExtension(uses)] : []),
    ],
  });
  return { name, keys, pem: certificate.toString('pem') };
}

const [root, former, foreign] = [await issue('root', 900), await issue('former', -200), await issue('foreign', 5)];
const issuing = await issue('issuing', 100, root);
const expired = await issue(issuing, -1, root);
const crossSigned = await issue(root, -200, former);
const own = await issue('own', 300, issuing);

type Files = readonly [presented: readonly Issued[], trusted?: readonly Issued[]];
const GOOD: Files = [[own, issuing], [root]];

function setUp(initial: Files, tls: ServerOptionsInput['tls'] = {}, more: ServerOptionsInput = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'zkl-tls-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [certFile, keyFile, caFile] = [join(folder, 'cert'), join(folder, 'key'), join(folder, 'ca')];
  const write = ([presented, trusted = []]: Files): void => {
    writeFileSync(certFile, presented.map(({ pem }) => pem).join('\n'));
    writeFileSync(caFile, trusted.map(({ pem }) => pem).join('\n'));
  };
  write(initial);
  writeFileSync(keyFile, KeyObject.from(own.keys.privateKey).export({ type: 'pkcs8', format: 'pem' }));
  const options = resolveOptions({
    members: '1=127.0.0.1:7001,2=127.0.0.1:7002',
    tls: { mode: 'required', certFile, keyFile, caFile: initial[1] && caFile, ...tls },
    ...more,
  });
  const errors: string[] = [];
  const logger: Logger = { ...silentLogger, error: ({ event }, message) => errors.push(`${event}: ${message ?? ''}`) };
  const files = new WatchedFiles(logger);
  onTestFinished(() => files.stop());
  return {
    errors,
    check: () => checkTls(options, files),
    start: async () => {
      const server = new ServerTls(options, logger, files);
      await server.checkAtStart();
      return server;
    },
    reload: (next: Files) => (write(next), files.reload()),
  };
}

const daysUntil = (atMs = NaN): number => Math.round((atMs - Date.now()) / DAY_MS);

it.each<[string, Files]>([
  ['an intermediate CA in certFile', GOOD],
  ['an intermediate CA in caFile', [[own], [issuing, root]]],
  [
    'unused roots',
    [
      [own, issuing],
      [former, foreign, root],
    ],
  ],
  [
    'an expired cross-certificate',
    [
      [own, issuing, crossSigned],
      [root, former],
    ],
  ],
  [
    'an expired copy of an intermediate CA',
    [
      [own, expired],
      [issuing, root],
    ],
  ],
])('accepts %s, and reports the expiry of the chain in use', async (_, files) => {
  const tls = { peers: 'required', clientCertificates: 'required' } as const;
  expect(await setUp(files, tls).check()).toEqual([]);
  const { start, reload, errors } = setUp([[own, issuing, root], [root]], tls);
  const server = await start();
  await reload(files);
  expect(errors).toEqual([]);
  expect(daysUntil(server.expiry.expiresAtMs)).toBe(100);
  expect(daysUntil(server.expiry.authorityExpiresAtMs)).toBe(files[1]?.includes(issuing) ? 100 : 900);
});

it('reports the expiry of a CA that only clients use', async () => {
  const { material } = await setUp([
    [own, issuing],
    [foreign, root],
  ]).start();
  expect(daysUntil(authorityExpiryMs(material, new Set(['CN=foreign'])))).toBe(5);
  const { expiry } = await setUp(
    [
      [own, issuing],
      [former, foreign],
    ],
    { peers: 'off' },
  ).start();
  expect(daysUntil(expiry.authorityExpiresAtMs)).toBe(5);
});

it('refuses a caFile without a root only if peers need TLS', async () => {
  const files: Files = [[own], [issuing]];
  await expect(setUp(files).check()).rejects.toThrow('no root CA');
  await expect(setUp(files).start()).rejects.toThrow('no root CA');
  for (const peers of ['optional', 'off'] as const) {
    expect(await setUp(files, { peers }).check()).toEqual([expect.stringContaining('no root CA')]);
    const { start, errors } = setUp(files, { peers });
    await start();
    expect(errors).toEqual([expect.stringMatching(/^certificate_invalid: .*no root CA/)]);
  }
});

it.each<[string, Files]>([
  ['no root CA', [[own], [issuing]]],
  ['no root CA in tls.caFile is valid now', [[own, issuing], [former]]],
  ['"CN=issuing" in the chain', [[own, expired], [root]]],
])('keeps its files when new ones have the problem: %s', async (words, files) => {
  const { start, reload, errors } = setUp(GOOD);
  const server = await start();
  const before = server.material;
  await reload(files);
  expect(errors).toEqual([expect.stringMatching(`^reload_failed: .*${words}`)]);
  expect(server.material).toBe(before);
});

it('starts with an expired chain, and can then still replace the CAs that it trusts', async () => {
  const files: Files = [[own, expired], [root]];
  await expect(setUp(files).check()).rejects.toThrow('is not valid now');
  const { start, reload, errors } = setUp(files);
  const server = await start();
  expect(errors.join()).toContain('is not valid now');
  await reload([files[0], [foreign]]);
  expect(server.material.trusted.map(({ subject }) => subject)).toEqual(['CN=foreign']);
});

it('notices a missing intermediate CA, which peers may have', async () => {
  const files: Files = [[own], [root]];
  await expect(setUp(files).check()).rejects.toThrow('a CA of its chain is missing');
  await setUp(files).start();
});

it('says where a missing intermediate CA belongs', async () => {
  const { check, start } = setUp([[own], [root]]);
  await expect(check()).rejects.toThrow('append that CA to tls.certFile');
  const { material } = await start();
  const refusalOf = async (role: 'client' | 'server') =>
    (await selfHandshake(material, { role, certificates: 'required' })).refusal;
  expect(await refusalOf('client')).toContain("append that CA to the client's certFile (--cert-file)");
  expect(await refusalOf('server')).toContain("append that CA to the connecting server's tls.certFile");
});

it('without a caFile, refuses an expired issuer but not an expired cross-certificate', async () => {
  const { start, reload, errors } = setUp([[own, issuing]], { peers: 'off' });
  await start();
  await reload([[own, expired]]);
  await reload([[own, issuing, crossSigned]]);
  expect(errors.map((line) => line.split(':')[0])).toEqual(['reload_failed', 'certificate_invalid']);
});

const { serverAuth, clientAuth } = x509.ExtendedKeyUsage;

it.each([
  ['and not 127.0.0.1', { ip: '127.0.0.9' }, 'optional'],
  ['lacks the extended key usage serverAuth', { uses: [clientAuth] }, 'optional'],
  ['both serverAuth and clientAuth', { uses: [serverAuth] }, 'required'],
] as [string, object, 'optional' | 'required'][])(
  'refuses a certificate that no peer accepts, unless clear text is allowed: %s',
  async (words, facts, clientCertificates) => {
    const unfit: Files = [[await issue(own, 300, issuing, facts), issuing], [root]];
    await expect(setUp(unfit, { clientCertificates }).check()).rejects.toThrow(words);
    await expect(setUp(unfit, { clientCertificates }).start()).rejects.toThrow(words);
    await setUp(unfit, { clientCertificates, peers: 'optional' }).start();

    const { start, reload, errors } = setUp(GOOD, { clientCertificates });
    const server = await start();
    const before = server.material;
    await reload(unfit);
    expect(errors).toEqual([expect.stringMatching(`^reload_failed: .*${words}`)]);
    expect(server.material).toBe(before);
  },
);

it('accepts a certificate without clientAuth if peers need not present one', async () => {
  expect(await setUp([[await issue(own, 300, issuing, { uses: [serverAuth] }), issuing], [root]]).check()).toEqual([]);
});

const peerSecret = '0123456789abcdef';

it.each(['1=0.0.0.0:7001', '1=0.0.0.0:7001,2=127.0.0.1:7002'])('only warns of the name with %s', async (members) => {
  const { check, start } = setUp(GOOD, {}, { members, peerSecret, host: '127.0.0.1' });
  expect(await check()).toEqual([expect.stringContaining('and not 0.0.0.0')]);
  await start();
});

it('a single server that others may have joined starts with a wrong name, but fails the check', async () => {
  const single = { members: '1=localhost:7001' };
  expect(await setUp(GOOD, {}, single).check()).toEqual([]);
  const { check, start, errors } = setUp(GOOD, {}, { ...single, peerSecret });
  await expect(check()).rejects.toThrow('connections with peers will fail');
  await start();
  expect(errors).toEqual([expect.stringContaining('certificate_invalid')]);
});

it('several servers need a caFile, and a single one with a peer secret is warned', async () => {
  const files: Files = [[own, issuing]];
  expect(() => setUp(files)).toThrow(/^tls.caFile: TLS between servers is required/);
  const members = '1=127.0.0.1:7001';
  expect(await setUp(files, {}, { members }).check()).toEqual([]);
  expect(await setUp(files, { peers: 'off' }, { members, peerSecret }).check()).toEqual([]);
  const { check, start } = setUp(files, {}, { members, peerSecret });
  expect(await check()).toEqual([expect.stringContaining('without tls.caFile')]);
  await start();
});

it('blames two CAs of one name only if one of them has signed the certificate', async () => {
  const [namesake, third] = [await issue('root', 900), await issue('root', 900)];
  await expect(setUp([GOOD[0], [namesake, root]]).check()).rejects.toThrow('have the same name');
  await expect(setUp([GOOD[0], [namesake, third]]).check()).rejects.toThrow('not signed by any CA');
});

it('knows whether peers will refuse the certificate that is in use', async () => {
  const { start, reload } = setUp(GOOD);
  const server = await start();
  const states = [server.isRefusedByPeers];
  const refusedReload: Files = [[own], [issuing]];
  for (const files of [refusedReload, [GOOD[0], [foreign]] as const, refusedReload, GOOD]) {
    await reload(files);
    states.push(server.isRefusedByPeers);
  }
  expect(states).toEqual([false, false, true, true, false]);
});
