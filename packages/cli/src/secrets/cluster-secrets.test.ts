import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describeCertificates, writeAuthority } from '@zkl/server/internal/certificates';
import { beforeEach, expect, it } from 'vitest';
import { renewClusterCertificate, writeClusterSecrets, type ClusterSecretsOptions } from './cluster-secrets.ts';

let home: string;
let options: ClusterSecretsOptions;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'zkl-secrets-'));
  const names = ['*.zkl.shop.svc', '10.0.0.1', '::1'];
  options = { folder: join(home, 'secrets'), authorityFolder: join(home, 'authority'), names };
  return () => rmSync(home, { recursive: true });
});

const contentOf = (folder: string): Record<string, string> =>
  Object.fromEntries(readdirSync(folder).map((file) => [file, readFileSync(join(folder, file), 'utf8')]));
const namesNow = async () => (await describeCertificates(join(options.folder, 'server.pem')))[0]?.names;

it('writes private files, without the key of the authority, and never replaces them', { tags: 'slow' }, async () => {
  const files = await writeClusterSecrets(options);
  const before = contentOf(options.folder);
  expect(Object.keys(before)).toEqual(['.gitignore', ...files].sort());
  expect(Object.values(before)).not.toContain(contentOf(options.authorityFolder)['ca.key']);
  const open = files.filter((file) => (statSync(join(options.folder, file)).mode & 0o077) !== 0);
  if (process.platform !== 'win32') expect(open.filter((file) => !file.endsWith('.pem'))).toEqual([]);
  await expect(writeClusterSecrets(options)).rejects.toThrow('exists; nothing was written');
  expect(contentOf(options.folder)).toEqual(before);
});

it('shares only the authority with a second cluster', { tags: 'slow' }, async () => {
  await writeClusterSecrets(options);
  const files = await writeClusterSecrets({ ...options, folder: join(home, 'other') });
  const [one, other] = [contentOf(options.folder), contentOf(join(home, 'other'))];
  expect(files.filter((file) => one[file] === other[file])).toEqual(['ca.pem']);
});

it.each([[[]], [['db1:7001']], [['db1,db2']], [['*.zkl..svc']]])('writes nothing for the names %j', async (names) => {
  await expect(writeClusterSecrets({ ...options, names })).rejects.toThrow(/no server names|neither a host name/);
  expect(readdirSync(home)).toEqual([]);
});

it.each(['secrets', 'secrets/ca', 'link/ca'])('refuses to keep the authority in %s', async (path) => {
  mkdirSync(options.folder);
  symlinkSync(options.folder, join(home, 'link'), 'junction');
  await expect(writeClusterSecrets({ ...options, authorityFolder: join(home, path) })).rejects.toThrow(
    'which is copied to the servers',
  );
  expect(readdirSync(options.folder)).toEqual([]);
});

it('renews the certificate alone, with its own names or with new ones', { tags: 'slow' }, async () => {
  const files = await writeClusterSecrets(options);
  const [before, names] = [contentOf(options.folder), await namesNow()];
  await renewClusterCertificate({ ...options, names: [] });
  const after = contentOf(options.folder);
  expect(files.filter((file) => before[file] !== after[file])).toEqual(['server.pem', 'server.key']);
  expect(await namesNow()).toEqual(names);
  await renewClusterCertificate({ ...options, names: ['db4'] });
  expect(await namesNow()).toEqual(['db4']);
});

it('renews only with the authority that the servers trust', async () => {
  await expect(renewClusterCertificate(options)).rejects.toThrow('to renew');
  await writeClusterSecrets(options);
  const before = contentOf(options.folder);
  const other = { ...options, authorityFolder: join(home, 'other') };
  await expect(renewClusterCertificate(other)).rejects.toThrow('to sign with');
  await writeAuthority({ folder: other.authorityFolder });
  await expect(renewClusterCertificate(other)).rejects.toThrow('does not contain the CA certificate');
  expect(contentOf(options.folder)).toEqual(before);
});
