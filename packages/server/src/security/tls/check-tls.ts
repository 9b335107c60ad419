import { ServerError } from '../../base/server-error.js';
import type { WatchedFiles } from '../../base/watched-files.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { whyPeersWouldReject } from './own-certificate.js';
import { watchTlsFiles } from './tls-files.js';

/**
 * Validates the TLS files as a server does at startup, for `config check`. Returns a warning, if
 * there is one.
 *
 * @throws {@link ServerError} `CONFIGURATION` if a server could not serve with these files.
 */
export function checkTls(options: ServerOptions, files: WatchedFiles): string | undefined {
  const { tls } = options;
  if (tls.mode === 'off' || tls.mode === 'auto') return undefined;
  const material = watchTlsFiles(tls, files, () => undefined).value;
  if (material.validityError !== undefined) throw new ServerError('CONFIGURATION', material.validityError);
  const reason = whyPeersWouldReject(material, options);
  if (reason === undefined) return undefined;
  const message = `peers will reject TLS connections with this server: ${reason}`;
  if (tls.peers === 'required') throw new ServerError('CONFIGURATION', message);
  return message;
}
