import type { WatchedFiles } from '../../base/files/watched-files.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import type { ServerTls } from '../../security/tls/server-tls.ts';
import type { PeerTls } from './dial-tls.ts';

const SECRETS_MAX = 8;
const SECRET_LENGTH = { min: 16, max: 1_024 };

/**
 * The valid peer secrets. A server uses the first when it dials and accepts any of them, which
 * allows rotation without downtime.
 */
export type PeerSecrets = readonly [string, ...string[]];

/**
 * Authentication and encryption of peer connections. Secrets and certificates are reloaded when
 * their files change.
 */
export interface PeerSecurity {
  /**
   * Returns the current secrets from `peerSecretFile`. If set, they replace the single configured
   * peer secret.
   */
  readonly secrets?: (() => PeerSecrets) | undefined;
  /** The TLS settings for dialling other servers. Default: connect in clear text. */
  readonly tls?: PeerTls | undefined;
}

/**
 * Derives the security settings of peer connections from the server's options, and logs a warning
 * if traffic between servers may be unencrypted.
 *
 * @throws {@link ServerError} `CONFIGURATION` if `peerSecretFile` is unreadable or invalid.
 */
export function peerSecurityOf(
  options: ServerOptions,
  logger: Logger,
  files: WatchedFiles,
  tls: ServerTls | undefined,
  hasPeers = options.members.size !== 1 || options.acceptsNewMembers,
): PeerSecurity {
  const secrets = options.peerSecretFile === undefined ? undefined : watchSecrets(options.peerSecretFile, files);
  if (tls === undefined || !hasPeers) return { secrets };
  const { peers } = options.tls;
  if (peers === 'off') {
    logger.warn(
      { event: 'peers_in_clear_text' },
      'connections to other servers are not encrypted: set tls.caFile and tls.peers to use TLS between servers',
    );
    return { secrets };
  }
  const lastWarning = new Map<number, string>();
  const onClearText: PeerTls['onClearText'] = (peer, { message }) => {
    if (lastWarning.get(peer) === message) return;
    lastWarning.set(peer, message);
    logger.warn({ event: 'peers_in_clear_text', peer }, `${message}. Using clear text, because tls.peers is optional`);
  };
  return { secrets, tls: { isRequired: peers === 'required', context: () => tls.material.context, onClearText } };
}

/**
 * Loads `peerSecretFile` and reloads it on every change. Returns a getter for the current secrets.
 */
export function watchSecrets(file: string, files: WatchedFiles): () => PeerSecrets {
  const watched = files.watch({
    what: 'peerSecret',
    files: { peerSecretFile: file },
    parse: ({ peerSecretFile: text }) => secretsIn(text, `peerSecretFile ${file}`),
  });
  return () => watched.value;
}

/**
 * Parses a file with one secret per line. Lines that look like comments or PEM headers are
 * rejected, because they would become guessable secrets.
 */
function secretsIn(text: string, file: string): PeerSecrets {
  const { min, max } = SECRET_LENGTH;
  const [first, ...others] = text.split('\n').filter((line, at) => {
    if (line.trim() === '') return false;
    if (/^\s*(?:#|-----)/.test(line))
      throw new Error(
        `${file}: line ${at + 1} starts with # or -----, but comments and PEM are not supported: each line is a secret`,
      );
    if (line.length >= min && line.length <= max) return true;
    throw new Error(`${file}: line ${at + 1} has ${line.length} characters, but a secret must have ${min} to ${max}`);
  });
  if (first === undefined) throw new Error(`${file} holds no secret`);
  if (others.length >= SECRETS_MAX) throw new Error(`${file} holds more than ${SECRETS_MAX} secrets`);
  return [first, ...others];
}
