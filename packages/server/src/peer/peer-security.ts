import type { WatchedFiles } from '../base/watched-files.js';
import type { Logger } from '../base/logger.js';
import type { ServerOptions } from '../options/resolve-options.js';
import type { ServerTls } from '../security/tls/server-tls.js';
import type { PeerTls } from './dial-tls.js';

const SECRETS_MAX = 8;
const SECRET_LENGTH = { min: 16, max: 1_024 };

/** A server proves the first when it dials, and accepts all. */
export type PeerSecrets = readonly [string, ...string[]];

/** What guards the links between servers. Both parts follow their files. */
export interface PeerSecurity {
  /** Those of `peerSecretFile`. They take the place of the one secret. */
  readonly secrets?: (() => PeerSecrets) | undefined;
  /** Default: servers are dialled in clear text. */
  readonly tls?: PeerTls | undefined;
}

/** @throws {@link ServerError} `CONFIGURATION` when `peerSecretFile` cannot be used. */
export function peerSecurityOf(
  options: ServerOptions,
  logger: Logger,
  files: WatchedFiles,
  tls: ServerTls | undefined,
): PeerSecurity {
  const secrets = options.peerSecretFile === undefined ? undefined : watchSecrets(options.peerSecretFile, files);
  if (tls === undefined || options.members.size === 1) return { secrets };
  const { peers } = options.tls;
  if (peers === 'off') {
    logger.warn(
      { event: 'peers_in_clear_text' },
      'connections to other servers are not encrypted: set tls.caFile and tls.peers to use TLS between servers',
    );
    return { secrets };
  }
  if (peers === 'optional' && options.tls.mode === 'required') {
    const message =
      'TLS is required for clients, but peer connections may fall back to clear text: set tls.peers to required';
    logger.warn({ event: 'peer_tls_optional' }, message);
  }
  const told = new Map<number, string>();
  const onClearText: PeerTls['onClearText'] = (peer, { message }) => {
    if (told.get(peer) === message) return;
    told.set(peer, message);
    logger.warn(
      { event: 'peers_in_clear_text', peer },
      `${message}. Connected in clear text instead, because tls.peers is optional`,
    );
  };
  return { secrets, tls: { isRequired: peers === 'required', context: () => tls.material.context, onClearText } };
}

/** Reads `peerSecretFile`, now and whenever it changes. */
export function watchSecrets(file: string, files: WatchedFiles): () => PeerSecrets {
  const watched = files.watch({
    what: 'peerSecret',
    files: { peerSecretFile: file },
    parse: ({ peerSecretFile: text }) => secretsIn(text, `peerSecretFile ${file}`),
  });
  return () => watched.value;
}

/** One a line. A comment would be a secret that others can guess, so it is refused. */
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
