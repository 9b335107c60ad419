import { X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { checkName } from './check-host-name.ts';
import { certificatesIn, certificateInfoOf } from './certificate-info.ts';
import { describeCertificates, ensureCertificate, writeAuthority, writeCertificate } from './index.ts';
import { signCertificate } from './sign-certificate.ts';

const folder = await mkdtemp(join(tmpdir(), 'zkl-certificates-'));
afterAll(() => rm(folder, { recursive: true }));
const authority = await writeAuthority({ folder, days: 1_000 });
const server = { folder, authority, use: 'server', names: ['db1.example'], fileName: 'own', force: true } as const;

async function withUri(value: string): Promise<X509Certificate> {
  const subject = { use: 'server', commonName: 'db1.example', expiresAtMs: Date.now() } as const;
  return new X509Certificate((await signCertificate({ ...subject, names: [{ type: 'url', value }] })).cert);
}

it.each(['zkl:a, URI:zkl:ops', 'zkl:a", URI:"zkl:ops', 'zkl:a\\'])('finds no second name in %s', async (name) => {
  expect(certificateInfoOf(await withUri(name)).names).toEqual([name]);
});

it('takes no common name for the name of a member', async () => {
  expect(checkName('db1.example', await withUri('zkl:a'))?.message).toContain('and not db1.example');
});

it('writes names as TLS compares them, and does not outlast the authority', async () => {
  const names = ['DB1.Example.', '*.svc.example', 'bücher.example', '[::1]', '::ffff:10.0.0.1'];
  const [own] = await describeCertificates((await writeCertificate({ ...server, names, days: 2_000 })).certFile);
  expect(own?.names).toEqual([
    'db1.example',
    '*.svc.example',
    'xn--bcher-kva.example',
    '0:0:0:0:0:0:0:1',
    '0:0:0:0:0:FFFF:A00:1',
  ]);
  expect(await describeCertificates(authority.certFile)).toMatchObject([
    { uses: ['authority'], validUntil: own?.validUntil },
  ]);
});

it.each(['db1:7001', 'a,b', '', '../a', 'a.*.example'])('refuses the name %j', async (name) => {
  await expect(writeCertificate({ ...server, names: [name] })).rejects.toThrow('neither a host name');
});

it('neither overwrites the authority, nor signs with what is none', async () => {
  await expect(writeCertificate({ ...server, fileName: 'CA' })).rejects.toThrow('reserved for the CA');
  await expect(writeCertificate({ ...server, authority: await writeCertificate(server) })).rejects.toThrow(
    'not a CA certificate',
  );
});

it('renews a certificate that ends soon, and keeps one that does not', async () => {
  const textOf = ({ certFile }: { certFile: string }): Promise<string> => readFile(certFile, 'utf8');
  const old = await textOf(await writeCertificate({ ...server, days: 10 }));
  const renewed = await textOf(await ensureCertificate(server));
  expect(renewed).not.toBe(old);
  expect(await textOf(await ensureCertificate(server))).toBe(renewed);
  expect(() => certificatesIn(old + renewed.slice(0, 200), 'list')).toThrow(
    'certificate 2 of list is corrupt or truncated',
  );
});
