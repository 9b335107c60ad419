import { ServerError } from '../../base/errors/server-error.ts';
import type { WatchedFiles } from '../../base/files/watched-files.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { NO_CA_FOR_PEERS } from '../../options/tls-options.ts';
import { findTlsProblems } from './find-tls-problems.ts';
import { tlsFiles } from './tls-files.ts';

/**
 * Validates the TLS files as a server does at startup, for `config check`. Returns the warnings.
 *
 * @throws {@link ServerError} `CONFIGURATION` if a server could not serve with these files.
 */
export async function checkTls(options: ServerOptions, files: WatchedFiles): Promise<string[]> {
  const { tls } = options;
  if (tls.mode === 'off' || tls.mode === 'auto') return [];
  const problems = await findTlsProblems(files.watch(tlsFiles(tls)).value, options);
  const error = problems.find(({ failsCheck }) => failsCheck);
  if (error !== undefined) throw new ServerError('CONFIGURATION', error.message);
  const warnings = problems.map(({ message }) => message);
  // The options of a single server do not show whether others have joined, but a peer secret
  // suggests it.
  const hasSecret = (options.peerSecret ?? options.peerSecretFile) !== undefined;
  if (hasSecret && tls.peers === 'required' && tls.caFile === undefined)
    warnings.push(`without tls.caFile, this server works only if no other has joined it or will: ${NO_CA_FOR_PEERS}`);
  return warnings;
}
