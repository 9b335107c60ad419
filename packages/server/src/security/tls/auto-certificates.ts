import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import type { LogStore } from '@zkl/consensus';
import { authorityFilesIn, ensureAuthority, ensureCertificate } from '../certificates/certificate-files.ts';
import { ServerError } from '../../base/errors/server-error.ts';
import { toServerError } from '../../base/errors/to-server-error.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';

/**
 * Validity of the generated certificate. Apple systems reject server certificates that are valid
 * for more than 825 days.
 */
const DAYS = 820;

const ALL_ADDRESSES = ['0.0.0.0', '::'];

/**
 * Implements `tls.mode: auto`: generates the CA and the server certificate in the data directory if
 * needed, and returns options that point to these files.
 *
 * @throws {@link ServerError} if the data directory cannot be opened or written.
 */
export async function withAutoCertificates(
  options: ServerOptions,
  openStore: () => Promise<LogStore>,
): Promise<ServerOptions> {
  // Open the store first, so that no key is written to a directory that is in use or belongs to
  // another server.
  const store = await openStore().catch((error: unknown) => {
    throw toServerError(error);
  });
  const directory = folderOf(options);
  try {
    const authority = await ensureAuthority(directory);
    const names = namesOf(options);
    const own = await ensureCertificate({
      folder: directory,
      authority,
      use: 'server',
      names,
      fileName: 'server',
      days: DAYS,
    });
    return { ...options, tls: { ...options.tls, ...own, caFile: options.tls.caFile ?? authority.certFile } };
  } catch (cause) {
    throw new ServerError('DATA_FOLDER_UNUSABLE', `tls.mode auto: ${(cause as Error).message}`, { cause });
  } finally {
    await store.close();
  }
}

/**
 * The path of the CA certificate that clients must trust in `tls.mode: auto`. Undefined in the
 * other modes.
 */
export function autoAuthorityOf(options: ServerOptions): string | undefined {
  return options.tls.mode === 'auto' ? authorityFilesIn(folderOf(options)).certFile : undefined;
}

function folderOf({ dataFolder }: ServerOptions): string {
  return join(dataFolder, 'tls');
}

/**
 * All host names and IP addresses under which clients may reach this server, for the certificate's
 * SANs.
 */
function namesOf({ host, members, allowedHosts }: ServerOptions): string[] {
  const interfaces = ALL_ADDRESSES.includes(host) ? Object.values(networkInterfaces()) : [];
  return [
    ...['localhost', '127.0.0.1', '::1', host, hostname()],
    ...[...members.values()].map((member) => member.host),
    ...allowedHosts.map((name) => name.replace(/^\./, '*.')),
    ...interfaces.flatMap((entries = []) => entries.map(({ address }) => address)),
  ]
    .map((name) => name.replace(/%.*/, ''))
    .filter((name) => !ALL_ADDRESSES.includes(name) && (isIP(name) !== 0 || /^(?:\*\.)?\w[\w.-]*$/.test(name)));
}
