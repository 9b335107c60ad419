import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { CertificateError, ensureAuthority, ensureCertificate } from '@zkl/server/internal/certificates';
import type { ClusterFile } from '../state/cluster-file.ts';
import { ClusterError } from '../errors.ts';

/**
 * The files that a client of a local cluster needs: the CA, and the certificate and key of `ops`.
 */
export interface ClusterTls {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** Paths are relative to the cluster directory, so that the directory can be moved. */
export const TLS_DIRECTORY = 'tls';
const CLIENT_FILES: ClusterTls = { caFile: 'tls/ca.pem', certFile: 'tls/ops.pem', keyFile: 'tls/ops.key' };
export const POLICY_FILE = 'policy.yaml';

const FIRST_POLICY = `# The access policy. Servers reload this file within 10 s of a change.
callers:
  ops: { certificate: "zkl:ops" }
grants:
  - { to: ops, path: /, allow: [admin] }
  - { to: anyone, path: /, allow: [admin] } # REMOVE THIS LINE when all callers have their grants
cluster:
  - { to: ops, allow: [operate] }
`;

/**
 * Creates missing certificates, renews old ones, and returns the cluster file with their paths
 * added.
 *
 * @throws ClusterError INVALID_OPTION if the certificates cannot be created.
 */
export async function withTls(directory: string, cluster: ClusterFile, wantsPolicy: boolean): Promise<ClusterFile> {
  await ensureCertificates(resolve(directory, TLS_DIRECTORY), cluster).catch((cause: unknown) => {
    throw cause instanceof CertificateError
      ? new ClusterError('INVALID_OPTION', cause.message, cause.hint, { cause })
      : cause;
  });
  if (!wantsPolicy) return { ...cluster, tls: CLIENT_FILES };
  const policy = resolve(directory, POLICY_FILE);
  if (!existsSync(policy)) await writeFile(policy, FIRST_POLICY, { mode: 0o644, flush: true });
  return { ...cluster, tls: CLIENT_FILES, policyFile: POLICY_FILE };
}

/** Absolute paths of the TLS files for `ops`; undefined if the cluster does not use TLS. */
export function clientTlsOf(directory: string, { tls }: ClusterFile): ClusterTls | undefined {
  const at = (file: string): string => resolve(directory, file);
  return tls && { caFile: at(tls.caFile), certFile: at(tls.certFile), keyFile: at(tls.keyFile) };
}

/** The `zkl-server` flags for one member's certificate and policy. */
export function tlsArgs(directory: string, { tls, policyFile }: ClusterFile, id: number): string[] {
  if (tls === undefined) return [];
  const own = resolve(directory, TLS_DIRECTORY, `server-${id}`);
  return [
    ...['--tls-mode', 'required', '--tls-peers', 'required', '--tls-ca-file', resolve(directory, tls.caFile)],
    ...['--tls-cert-file', `${own}.pem`, '--tls-key-file', `${own}.key`],
    ...(policyFile === undefined ? [] : ['--auth-policy-file', resolve(directory, policyFile)]),
  ];
}

/** The files that `withTls` creates. Any other file in the directory belongs to the user. */
export function tlsFilesOf(directory: string, { tls, policyFile, members }: ClusterFile): string[] {
  if (tls === undefined) return [];
  const pairs = ['ca', 'ops', ...members.map(({ id }) => `server-${id}`)].map((name) => `${TLS_DIRECTORY}/${name}`);
  const files = pairs.flatMap((pair) => [`${pair}.pem`, `${pair}.key`]);
  return [...files, ...(policyFile === POLICY_FILE ? [policyFile] : [])].map((file) => resolve(directory, file));
}

/** The certificate and key of one server; none if the cluster does not use TLS. */
export function serverTlsFilesOf(directory: string, { tls }: ClusterFile, id: number): string[] {
  return tls === undefined
    ? []
    : ['pem', 'key'].map((type) => resolve(directory, TLS_DIRECTORY, `server-${id}.${type}`));
}

async function ensureCertificates(directory: string, { members }: ClusterFile): Promise<void> {
  const authority = await ensureAuthority(directory);
  for (const { id, host } of members)
    await ensureCertificate({
      folder: directory,
      authority,
      use: 'server',
      names: [host, 'localhost'],
      fileName: `server-${id}`,
    });
  await ensureCertificate({ folder: directory, authority, use: 'client', names: ['zkl:ops'], fileName: 'ops' });
}
