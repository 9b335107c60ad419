import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';
import type { LogStore } from '@zkl/consensus';
import { authorityFilesIn, ensureAuthority, ensureCertificate } from '../certificates/certificate-files.js';
import { ServerError } from '../../base/server-error.js';
import { toServerError } from '../../base/to-server-error.js';
import type { ServerOptions } from '../../options/resolve-options.js';

/** Apple's systems refuse a server's certificate that holds for more than 825 days. */
const DAYS = 820;

const ALL_ADDRESSES = ['0.0.0.0', '::'];

/**
 * For `tls.mode: auto`: makes what is missing in the data folder, and answers with options that
 * name these files.
 *
 * @throws {@link ServerError} when the data folder cannot be had.
 */
export async function withAutoCertificates(
  options: ServerOptions,
  openStore: () => Promise<LogStore>,
): Promise<ServerOptions> {
  // No key goes into a folder that is somebody else's, or in use.
  const store = await openStore().catch((error: unknown) => {
    throw toServerError(error);
  });
  const folder = folderOf(options);
  try {
    const authority = await ensureAuthority(folder);
    const names = namesOf(options);
    const own = await ensureCertificate({ folder, authority, use: 'server', names, fileName: 'server', days: DAYS });
    return { ...options, tls: { ...options.tls, ...own, caFile: options.tls.caFile ?? authority.certFile } };
  } catch (cause) {
    throw new ServerError('DATA_FOLDER_UNUSABLE', `tls.mode auto: ${(cause as Error).message}`, { cause });
  } finally {
    await store.close();
  }
}

/** The file that clients of such a server trust; undefined in the other modes. */
export function autoAuthorityOf(options: ServerOptions): string | undefined {
  return options.tls.mode === 'auto' ? authorityFilesIn(folderOf(options)).certFile : undefined;
}

function folderOf({ dataFolder }: ServerOptions): string {
  return join(dataFolder, 'tls');
}

/** All by which clients may reach the server. */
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
