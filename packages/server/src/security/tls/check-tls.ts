import { ServerError } from '../../base/server-error.js';
import type { WatchedFiles } from '../../base/watched-files.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import { whyUnfitForPeers } from './own-certificate.js';
import { watchTlsFiles } from './tls-files.js';

/**
 * Reads the files of `tls` as a start does. Answers with a warning, if there is one.
 *
 * @throws {@link ServerError} `CONFIGURATION` when a server could not serve with them.
 */
export function checkTls(options: ServerOptions, files: WatchedFiles): string | undefined {
  const { tls } = options;
  if (tls.mode === 'off' || tls.mode === 'auto') return undefined;
  const material = watchTlsFiles(tls, files, () => undefined).value;
  if (material.untimely !== undefined) throw new ServerError('CONFIGURATION', material.untimely);
  const reason = whyUnfitForPeers(material, options);
  if (reason === undefined) return undefined;
  const message = `other servers will refuse TLS links with this one: ${reason}`;
  if (tls.peers === 'required') throw new ServerError('CONFIGURATION', message);
  return message;
}
