import { createHmac } from 'node:crypto';
import type { SecureContext } from 'node:tls';
import { silentLogger } from '../../../base/logging/logger.ts';
import { ServerError } from '../../../base/errors/server-error.ts';
import { WatchedFiles } from '../../../base/files/watched-files.ts';
import type { ServerOptions } from '../../../options/resolve-options.ts';
import { watchSecrets } from '../../../peer/connection/peer-security.ts';
import { ServerTls } from '../../../security/tls/server-tls.ts';

export interface SourceCredentials {
  readonly secureContext: SecureContext;
  /** The valid values of the header `authorization`. A client sends the first. */
  readonly authorizations: readonly string[];
}

/**
 * Reads the credentials of both sides from a server's options. The peer secret grants access,
 * because its holder can already fetch all data from a running cluster.
 *
 * @throws {@link ServerError} `CONFIGURATION`.
 */
export function sourceCredentialsOf(options: ServerOptions): SourceCredentials {
  const { tls, peerSecretFile } = options;
  if (tls.certFile === undefined || tls.caFile === undefined || peerSecretFile === undefined)
    throw new ServerError('CONFIGURATION', 'a transfer of backups needs tls.certFile, tls.caFile and peerSecretFile');
  const files = new WatchedFiles(silentLogger);
  try {
    const secrets = watchSecrets(peerSecretFile, files)();
    return {
      secureContext: new ServerTls(options, silentLogger, files).material.context,
      authorizations: secrets.map((key) => `Bearer ${createHmac('sha256', key).update('serve-backups').digest('hex')}`),
    };
  } finally {
    files.stop();
  }
}
